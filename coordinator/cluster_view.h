// ClusterView: what a shard knows of the cluster, and plans by: who is in it, who is alive, who was
// fast.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/clock.h"
#include "base/metrics.h"
#include "coordinator/plan_cache.h"
#include "coordinator/replica_latencies.h"
#include "coordinator/replica_plan.h"
#include "gossip/liveness.h"
#include "replica/replica.h"
#include "ring/cluster_state.h"

namespace tholos::coordinator {

// Confined to its shard, except for what it refers to.
struct ClusterView {
  const ring::NodeId self;
  const base::SeededBugs& faults;
  const base::Clock& clock;
  const ring::ClusterStateHolder& holder;
  const gossip::LivenessView& liveness;
  const replica::CatchUp& catch_up;  // with the newer state that another node knows
  base::Counter& planned_again;
  ring::ClusterStateCache state{holder};
  ReplicaLatencies latencies;
  PlanCache plans = {};
};

// kInvalid if there is no such table (it was dropped); kNotReplica if it was truncated (generations.h).
absl::StatusOr<std::string> KeyspaceOf(const ring::ClusterState& state, const data::TableId& table);

// PlanWrite or PlanRead, of a key or of a range with these replicas. `state`: a current one.
absl::StatusOr<ReplicaPlan> PlanKey(ClusterView& cluster, const ring::ClusterState& state,
                                    std::string_view keyspace, data::Token token,
                                    ConsistencyLevel level, Planner planner);
absl::StatusOr<ReplicaPlan> PlanReplicas(ClusterView& cluster, const ring::ClusterState& state,
                                         const ring::ReplicationStrategy& strategy,
                                         const ring::TokenReplicas& replicas,
                                         ConsistencyLevel level, Planner planner);

}  // namespace tholos::coordinator
