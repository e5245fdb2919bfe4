// CounterFolder: folds the old shards of counters into one cell (data/counter.h), in the background.
//
// An increment that finds more shards than replicas asks for a fold of its row:
//
//   1  A cut is proved (cuts.h). One proof serves all counters until a node begins new shards.
//   2  If the keyspace has a Paxos table, a SERIAL read ends open proposals of increments with ids, and a ballot in each
//      datacenter ends those of its own instance.
//   3  A read at ALL gets the final version of every shard up to the cut.
//   4  The fold is written. Whether a replica has it or not, the counter has the same value.
//
// No step is needed for a correct count. While a node is down or holds hints, the rows wait. A row
// that is dropped from the queue is requested again by its next increment.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/job_runner.h"
#include "coordinator/coordinator.h"
#include "coordinator/count/cuts.h"
#include "coordinator/count/increments.h"
#include "coordinator/shard_context.h"

namespace tholos::coordinator {

// Writes nothing, and ends what is open in the Paxos instance of the datacenter that decides it.
Conditional LocalBarrier(const data::TableId& table, const data::DecoratedKey& key);

// Confined to its shard.
class CounterFolder {
 public:
  CounterFolder(ShardContext& shard, Coordinator& coordinator, CounterCuts& cuts,
                base::Metrics& metrics)
      : shard_(shard), coordinator_(coordinator), cuts_(cuts), jobs_(metrics, shard.slow.log) {}

  void Request(const data::TableId& table, const data::DecoratedKey& key,
               const std::vector<CrowdedRow>& rows);
  base::Task<void> Stop() { return jobs_.Stop(); }

 private:
  static constexpr size_t kWaitingMax = 1024;
  static constexpr size_t kConcurrentMax = 16;
  // A row waits for about a minute, which outlasts the restart of a node and its hints.
  static constexpr absl::Duration kRetryPause = absl::Milliseconds(500);
  static constexpr int kAttemptsMax = 120;

  using RowId = std::tuple<data::TableId, data::DecoratedKey, std::optional<std::string>>;
  struct Waiting {
    data::Timestamp cut_min = 0;
    int attempts = 0;
  };

  base::Task<void> Run(base::Job& job);
  // Tries every waiting row once. Returns false if some failed.
  base::Task<bool> FoldWaiting();
  // Removes the row from the queue, unless it is to be tried again.
  base::Task<bool> TryRow(RowId row);
  base::Task<absl::Status> FoldRow(RowId row, data::Timestamp cut);
  base::Task<absl::Status> EndLocalProposals(data::TableId table, data::DecoratedKey key,
                                             base::Deadline deadline);

  ShardContext& shard_;
  Coordinator& coordinator_;
  CounterCuts& cuts_;
  std::map<RowId, Waiting> waiting_;
  bool running_ = false;
  base::JobRunner jobs_;
};

}  // namespace tholos::coordinator
