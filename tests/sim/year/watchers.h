// Consumers of Watch that are slow, go offline and change nodes at will. The checks are:
//
//   - At every `caught_up`, the copy is what a read could return that began with the stream, at its level.
//   - Its copy becomes exactly what a read at ALL returns.
//   - Within a stream, no row gets a value back that was overwritten or deleted, and no counter decreases.
//   - A cursor is refused only after a ring change or a loss of data.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/workloads/watch_consumer.h"
#include "tests/sim/year/tables.h"

namespace tholos::sim::year {

// " AND cdc = ..." for a CREATE TABLE, if the seed has the feature.
std::string ChangeLogOption(const World& world);

class Watchers {
 public:
  // The models of `tables`, if given, judge the copies of their tables.
  explicit Watchers(World& world, Tables* tables = nullptr) : world_(world), tables_(tables) {}

  // Adds a consumer, if the seed has the feature. `where` may be empty.
  void Add(const std::string& table, const std::string& where = "");
  void Stop();
  // A copy of the table may differ in the rows with these clustering keys.
  void ExcuseRows(const std::string& table, const std::set<int64_t>& rows);
  // For both, the cluster is at rest and the clients are paused. The first comes before reads repair any replica.
  Task<void> CheckAcknowledged();
  Task<void> CheckCopies();

 private:
  struct Consumer {
    Consumer(SimCluster& cluster, std::string query) : watch(cluster, std::move(query)) {}
    WatchConsumer watch;
    std::string table;
    bool modelled = false;
    RequestPtr stream;
    bool stopped = false;
    bool audited = false;
    std::set<int64_t> excused;
    Micros current_at = 0;  // when it was last caught up
    // In the present stream: the values that each row has had in `v` or `n`, and since when.
    std::map<std::pair<int64_t, int64_t>, std::vector<std::pair<data::Value, Micros>>> values;
  };

  static Task<void> Roam(Watchers* self, std::shared_ptr<Consumer> consumer);
  void Reconnect(Consumer& consumer);
  bool MayHaveLostSince(const Consumer& consumer, Micros since);
  void CheckMonotonic(Consumer& consumer, const watch::Change& change,
                      const WatchConsumer::Values& values);
  void CheckCaughtUp(Consumer& consumer);
  Task<void> CatchUp(Consumer& consumer);
  Task<absl::Status> Compare(Consumer& consumer);

  World& world_;
  Tables* const tables_;
  std::vector<std::shared_ptr<Consumer>> consumers_;
};

}  // namespace tholos::sim::year
