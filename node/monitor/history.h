// A node's request totals and events of the last 48 hours, which the file `history` keeps over a restart.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "node/cluster_member.h"
#include "node/monitor/report.h"
#include "node/node_deps.h"
#include "storage/engine.h"

namespace tholos::node::monitor {

// On shard 0, with one task at a time. The constructor's arguments outlive it.
class History {
 public:
  struct Contents {
    static constexpr std::string_view kMagic = "THOLHIST";
    int64_t running_at_seconds = 0;  // 0: the node was stopped
    std::vector<HistorySample> last_hour;
    std::vector<HistorySample> last_days;
    std::vector<HistoryEvent> events;
    static auto Fields(auto& m) {
      return std::tie(m.running_at_seconds, m.last_hour, m.last_days, m.events);
    }
  };

  History(ClusterMember& node, const NodeOptions& options, const NodeDeps& deps,
          storage::DiskBudget& disk)
      : node_(node), options_(options), deps_(deps), disk_(disk) {}

  base::Task<void> Start();
  // Also records what has changed since the previous sample. Returns the outcome of the last save.
  base::Task<absl::Status> Add(HistorySample sample);
  base::Task<void> Stop();

  const Contents& contents() const { return contents_; }
  base::MonotonicTime started_at() const { return started_at_; }
  bool follows_crash() const { return follows_crash_; }

 private:
  void Note(HistoryEvent event);
  void NoteChanges(int64_t seconds);
  void NoteRingChanges(int64_t seconds, const ring::ClusterState& state);
  void NoteOutages(int64_t seconds);
  base::Task<void> Save(bool running);

  ClusterMember& node_;
  const NodeOptions& options_;
  const NodeDeps& deps_;
  storage::DiskBudget& disk_;
  Contents contents_;
  bool follows_crash_ = false;
  bool has_news_ = false;
  absl::Status saved_;
  base::MonotonicTime started_at_;
  base::MonotonicTime saved_at_;
  // These are as of the previous sample.
  data::Schema::Ptr schema_;
  std::map<std::string, std::string> members_;
  std::map<std::string, std::string> settings_;
  // It is empty for a node that is well. A node that has not been up since this one started is missing.
  std::map<ring::NodeId, std::string> outages_;
};

}  // namespace tholos::node::monitor
