#include "coordinator/cluster_view.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "base/errors.h"
#include "base/status_macros.h"
#include "replica/generation.h"
#include "replica/holding.h"
#include "rpc/verbs/datacenters.h"

namespace tholos::coordinator {
namespace {

// A write goes to all replicas. The fastest of another datacenter hands it on to the others there.
bool GoesByLatency(const ring::ClusterState& state, Planner planner) {
  return planner == PlanRead || state.datacenters().size() > 1;
}

// Gossip may still believe in a node whose address has passed to its replacement.
std::shared_ptr<const gossip::LivenessView::Set> AliveIn(const ring::ClusterState& state,
                                                         const gossip::LivenessView& liveness,
                                                         const gossip::LivenessView::Set& standby) {
  const std::vector<ring::NodeId> displaced = replica::DisplacedNodes(state);
  if (displaced.empty() && standby.empty()) return liveness.Snapshot();
  auto alive = std::make_shared<gossip::LivenessView::Set>(*liveness.Snapshot());
  alive->insert(standby.begin(), standby.end());
  for (const ring::NodeId& id : displaced) alive->erase(id);
  return alive;
}

}  // namespace

absl::StatusOr<std::string> KeyspaceOf(const ring::ClusterState& state,
                                       const data::TableId& table) {
  const data::TableSchema* schema = state.schema().PeekTable(table);
  if (schema == nullptr) {
    THOLOS_RETURN_IF_ERROR(replica::CheckGeneration(state, table));
    return base::InvalidRequest(absl::StrCat("there is no table with id ", table.ToString()));
  }
  return schema->keyspace;
}

absl::StatusOr<ReplicaPlan> PlanKey(ClusterView& cluster, const ring::ClusterState& state,
                                    std::string_view keyspace, data::Token token,
                                    ConsistencyLevel level, Planner planner) {
  THOLOS_ASSIGN_OR_RETURN(const ring::TokenReplicas* replicas,
                          state.FindTokenReplicas(keyspace, token));
  // Not Get(): a newer one would take the caller's away.
  const ring::ClusterState::Ptr& current = cluster.state.last();
  const bool is_current = current.get() == &state;
  PlanCache::Key key{replicas, level, planner, 0};
  if (is_current) {
    cluster.plans.Begin(current, cluster.liveness.version());
    if (GoesByLatency(state, planner)) {
      cluster.latencies.Now(cluster.clock.Now());
      key.latencies = cluster.latencies.version();
    }
    if (const ReplicaPlan* known = cluster.plans.Find(key); known != nullptr) return *known;
  }
  THOLOS_ASSIGN_OR_RETURN(const ring::ReplicationStrategy* strategy, state.StrategyOf(keyspace));
  absl::StatusOr<ReplicaPlan> plan =
      PlanReplicas(cluster, state, *strategy, *replicas, level, planner);
  if (plan.ok() && is_current) cluster.plans.Keep(key, *plan);
  return plan;
}

absl::StatusOr<ReplicaPlan> PlanReplicas(ClusterView& cluster, const ring::ClusterState& state,
                                         const ring::ReplicationStrategy& strategy,
                                         const ring::TokenReplicas& replicas,
                                         ConsistencyLevel level, Planner planner) {
  const auto avoided = cluster.liveness.Avoided();
  const LatencyMap* latencies = nullptr;
  if (GoesByLatency(state, planner)) latencies = &cluster.latencies.Now(cluster.clock.Now());
  const auto plan_with = [&](const gossip::LivenessView::Set& standby) {
    const auto alive = AliveIn(state, cluster.liveness, standby);
    return planner({.level = level,
                    .strategy = strategy,
                    .replicas = replicas,
                    .datacenters = state.datacenters(),
                    .alive = *alive,
                    .self = cluster.self,
                    .own_datacenter = state.DatacenterOf(cluster.self),
                    .latencies = latencies,
                    .faults = cluster.faults,
                    .avoided = avoided.get()});
  };
  absl::StatusOr<ReplicaPlan> plan = plan_with({});
  // A withdrawal must never cost a request its consistency level.
  if (absl::IsUnavailable(plan.status()) && !cluster.faults.Has("standby_never_used")) {
    const auto standby = cluster.liveness.OnStandby();
    const auto& nodes = planner == PlanRead ? standby->for_reads : standby->for_writes;
    if (!nodes.empty()) plan = plan_with(nodes);
  }
  if (!plan.ok()) return plan;
  plan->epoch = state.epoch();
  plan->local_serial = level == ConsistencyLevel::kLocalSerial && state.datacenters().size() > 1 &&

                       std::ranges::all_of(plan->targets, [&](const auto& target) {
                         return target.datacenter == plan->own_datacenter;
                       });
  return plan;
}

}  // namespace tholos::coordinator
