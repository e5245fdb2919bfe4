// What writes and reads have in common.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "coordinator/replica_plan.h"
#include "coordinator/shard_context.h"
#include "data/schema/schema.h"
#include "ring/cluster_state.h"

namespace tholos::coordinator {

// kInvalid if a client's timestamp is further ahead of the wall clock than
// options.timestamp_ahead_max, if there is such a bound: it would win over everything that is
// written until then.
// kOverloaded instead if it is this node's clock that is wrong.
absl::Status CheckTimestamp(Timekeeping& time, data::Timestamp largest);

// Call it before a client's plain write is acknowledged. kTimeout: the table orders its writes by now, so a transaction may have erased
// this one unseen.
absl::Status CheckUnordered(ShardContext& shard, const data::TableId& table,
                            ConsistencyLevel level);

// kOverloaded, counted: this node's clock is too wrong for what it would decide.
absl::Status RefuseClock(Timekeeping& time);

// Returns kOverloaded if the peers confirm this node's clock while its timestamps, which never go
// back, are more than clock_skew_max ahead of it. The clock was then wrong earlier, and a write with
// such a timestamp would win over later writes through other nodes and from drivers.
absl::Status CheckTimestampLead(Timekeeping& time);

// Returns the wall clock. If it is known to be wrong, returns the cluster's time instead.
data::Timestamp PresentTime(const Timekeeping& time);

// For the slow-request log, when a request has been answered. `what`: "read", ...
struct Finished {
  std::string_view what;
  data::TableId table;
  ConsistencyLevel level = ConsistencyLevel::kQuorum;
  absl::Duration took;
  std::string_view statement = {};  // its beginning; empty if there is none
};
void NoteIfSlow(ShardContext& shard, const Finished& request, const absl::Status& outcome);

// A replica that answered with an error.
struct FailedReplica {
  ring::NodeId node;
  absl::Status why;
};
// A kFailure error says who failed, and why; others stay as they are.
absl::Status WithReasons(const ring::ClusterState& state, absl::Status error,
                         const std::vector<FailedReplica>& failed);

// Before a client's request of one partition is worked on. kOverloaded: it has had as many requests
// as the node's settings allow (partition_rates.h). The system's own tables have no such limit.
absl::Status AdmitPartition(ShardContext& shard, PartitionRates::Kind kind,
                            const data::TableId& table, data::Token token, base::MonotonicTime now);

// Before a request of this plan is sent. kOverloaded: too few of its replicas have room
// (replica_queues.h). It is then tried again after AwaitRoom, as long as that says so:
//
//   while (ReplicaQueues::IsRefusal(status) && co_await AwaitRoom(shard, status, deadline)) ...
absl::Status AdmitPlan(ShardContext& shard, ReplicaQueues::Kind kind, base::Deadline deadline,
                       ReplicaPlan* plan);
// False: the replicas would not answer in time any more.
base::Task<bool> AwaitRoom(ShardContext& shard, absl::Status refusal, base::Deadline deadline);

// Not further away than options.request_time_max.
base::Deadline EffectiveDeadline(const ShardContext& shard, base::Deadline deadline);
base::Deadline EffectiveDeadline(const ShardContext& shard, base::Deadline deadline,
                                 base::MonotonicTime now);

// The answer once Stop was called: nothing was sent.
absl::Status Stopping();
// How a read ends whose statement was cancelled. It is a timeout, which no other read shares.
absl::Status CancelledRead(ConsistencyLevel level);

}  // namespace tholos::coordinator
