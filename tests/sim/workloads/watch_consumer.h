// WatchConsumer: keeps a copy of a table by the rules of docs/guides/watch.md. It survives the nodes that serve it.
// Clustering values must ascend bytewise, and a static column must be named `s`.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/world/sim_cluster.h"
#include "watch/service.h"

namespace tholos::sim {

class WatchConsumer {
 public:
  using Values = std::vector<data::Value>;
  struct Row {
    Values values;
    int64_t first_expiry = 0;
  };

  WatchConsumer(SimCluster& cluster, std::string query) : cluster_(cluster) {
    request.query = std::move(query);
    request.snapshot = true;
  }
  ~WatchConsumer() {
    if (connection_ != nullptr) connection_->consumer = nullptr;
  }

  // Resumes from the last cursor through node n, which must be serving.
  void Connect(int n);
  void Disconnect();
  bool connected() const { return connection_ != nullptr && connection_->open; }

  // The copy of the table, as SELECT * would return it, sorted by values.
  std::vector<Row> Rows() const;

  watch::Request request;
  absl::Duration pause;  // after each batch
  bool drops_repeats = true;
  // Asked when a batch is applied. If true, the stream breaks before the cursor is stored.
  std::function<bool()> crashes;
  std::function<void(const watch::Change&, const Values&)> on_change;  // also for repeats
  std::function<void()> on_cursor;
  absl::Status status;  // why the last stream ended
  bool caught_up = false;
  int resets = 0;
  std::shared_ptr<const watch::Columns> columns;

 private:
  struct Connection {
    WatchConsumer* consumer = nullptr;
    base::Loop* shard = nullptr;
    watch::Stream* stream = nullptr;
    bool open = true;
  };
  struct Partition {
    Row statics;
    std::map<Values, Row> rows;
  };

  static base::Task<void> Run(watch::Service* service, watch::Request request,
                              std::shared_ptr<Connection> connection);
  void Take(const watch::Batch& batch);
  void Apply(const watch::Change& change, const Values& values);

  SimCluster& cluster_;
  std::shared_ptr<Connection> connection_;
  int connects_ = 0;
  std::map<Values, Partition> partitions_;
  std::set<std::string> ids_;
};

}  // namespace tholos::sim
