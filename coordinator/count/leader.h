// CountLeader: counts, as one of a counter's replicas.
//
// An increment is no write that replicas could merge: of two, both count. So one replica, its leader, adds
// it to what it has counted so far, its shard (data/counter.h), and sends that to the others as an
// ordinary write. Each replica may lead, at the same time; each has shards of its own, and begins
// new ones whenever it may have lost a part of them (incarnation.h). folder.h folds the old ones.
//
//   1  what waits for this partition is taken together: a round
//   2  replica::Replica::Update: reads the shards, adds the sums, writes them; durable here
//   3  the others get them, until the level is met; hints for those that are away
//
//      round 1   ─ read, log ─|─ others ───|
//      round 2      ·······    ─ read, log ─|─ others ───|     counts whoever came during round 1
//
// So a counter that thousands increment at once costs a few syncs for all of them. An error of step 1 or of
// the gates before it says that nothing was counted; later ones leave it open.
#pragma once

#include <list>
#include <memory>
#include <tuple>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/async/task.h"
#include "coordinator/coordinator.h"
#include "coordinator/count/cuts.h"
#include "coordinator/count/folder.h"
#include "coordinator/count/increments.h"
#include "coordinator/partition_map.h"
#include "coordinator/shard_context.h"
#include "coordinator/write/write.h"

namespace tholos::coordinator {

// Confined to its shard.
class CountLeader {
 public:
  CountLeader(ShardContext& shard, Writer& writer, CounterCuts& cuts, CounterFolder& folder)
      : shard_(shard), writer_(writer), cuts_(cuts), folder_(folder) {}

  // `increments`: as of SplitCounted; it outlives the task. kNotReplica, kNotFound (nothing was counted): this node does not
  // have the partition or the table. Other errors are those of Coordinator::Count. The caller is inside the shard's gate,
  // the deadline within its bounds.
  base::Task<absl::Status> Count(const data::Mutation& increments, RequestOptions options);

 private:
  // Counters that one round takes at most: it is read and written as one.
  static constexpr size_t kCountersMax = 1000;

  // Increments that are counted together, and who waits for them.
  struct Round {
    explicit Round(Increments sums) : increments(std::move(sums)) {}
    Increments increments;
    RequestOptions options;                 // the latest deadline
    base::WorkOwner owner = {.shares = 1};  // of its member with the most shares
    base::Event done;
    absl::Status outcome;
  };
  using RoundPtr = std::shared_ptr<Round>;
  // Partitions whose shards are being read or written, with the rounds that wait for it. Levels
  // are apart: a round has one.
  using Place = std::tuple<data::TableId, data::DecoratedKey, ConsistencyLevel>;

  absl::StatusOr<RoundPtr> Join(const data::Mutation& increments, const RequestOptions& options);
  base::Task<void> Run(base::Gate::Holder inside, Place place, RoundPtr round);
  // Steps 2 and 3.
  base::Task<absl::StatusOr<Writer::Prepared>> CountHere(RoundPtr round);
  base::Task<void> SendToOthers(RoundPtr round, Writer::Prepared shards);
  base::Task<absl::StatusOr<Writer::Prepared>> Prepare(const Round& round);
  static void End(Round& round, absl::Status outcome);

  ShardContext& shard_;
  Writer& writer_;
  CounterCuts& cuts_;
  CounterFolder& folder_;
  PartitionMap<Place, std::list<RoundPtr>> counting_;
};

}  // namespace tholos::coordinator
