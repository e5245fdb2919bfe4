#include "coordinator/decide/popular_partitions.h"

#include <algorithm>

#include "ring/features.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kPopularFor = absl::Seconds(1);
constexpr absl::Duration kProposerAvoidedFor = absl::Seconds(5);
constexpr int32_t kHeatMax = 1000;

void Prolong(std::atomic<int64_t>* until, base::MonotonicTime end) {
  if (*until < end.nanos) *until = end.nanos;
}

}  // namespace

PopularPartitions::Slot* PopularPartitions::Warm(data::Token token) {
  const base::MonotonicTime now = clock_.Now();
  Slot& slot = slots_.at(IndexOf(token));
  if (slot.warm_until <= now.nanos || (slot.token != token && --slot.heat <= 0)) {
    slot.contended_until = 0;
    slot.heat = 0;
    slot.token = token;
  }
  if (slot.token != token) return nullptr;
  if (slot.heat < kHeatMax) ++slot.heat;
  Prolong(&slot.warm_until, now + kPopularFor);
  return &slot;
}

void PopularPartitions::NoteConflict(data::Token token, absl::Duration longer) {
  if (Slot* const slot = Warm(token)) {
    const base::MonotonicTime end = clock_.Now() + kPopularFor + longer;
    Prolong(&slot->warm_until, end);
    Prolong(&slot->contended_until, end);
  }
}

void PopularPartitions::Avoid(const ring::NodeId& node) {
  const absl::MutexLock lock(&mutex_);
  avoided_ = node;
  avoided_until_ = clock_.Now() + kProposerAvoidedFor;
}

bool PopularPartitions::IsAvoided(const ring::NodeId& node) const {
  const absl::MutexLock lock(&mutex_);
  return node == avoided_ && clock_.Now() < avoided_until_;
}

bool PopularPartitions::IsContended(data::Token token) const {
  const Slot& slot = slots_.at(IndexOf(token));
  return slot.token == token && clock_.Now().nanos < slot.contended_until;
}

int32_t PopularPartitions::HeatOf(data::Token token) const {
  const Slot& slot = slots_.at(IndexOf(token));
  return slot.token == token && clock_.Now().nanos < slot.warm_until ? slot.heat.load() : 0;
}

std::optional<ReplicaPlan::Target> PopularPartitions::ProposerOf(ClusterView& cluster,
                                                                 const data::TableId& table,
                                                                 data::Token token,
                                                                 ConsistencyLevel serial) const {
  if (!IsContended(token)) return std::nullopt;
  const ring::ClusterState::Ptr state = cluster.state.Get();
  const data::TableSchema* const schema = state->schema().PeekTable(table);
  if (schema == nullptr || !feature::kForwards.IsOnAt(state->transition().format_level))
    return std::nullopt;
  const auto replicas = state->FindTokenReplicas(schema->keyspace, token);
  const auto plan = PlanKey(cluster, *state, schema->keyspace, token, serial, PlanDecision);
  // The request meets these errors again where it stays.
  if (!replicas.ok() || !plan.ok()) return std::nullopt;
  const auto sick = cluster.liveness.Avoided();
  for (const ring::NodeId& node : (*replicas)->natural) {
    const auto target = std::ranges::find(plan->targets, node, &ReplicaPlan::Target::node);
    const bool is_self = node == cluster.self;
    if (target == plan->targets.end() ||
        (is_self ? cluster.liveness.avoids_itself() : sick->contains(node)) || IsAvoided(node))
      continue;
    if (is_self && executor_.sharding().ShardOf(token) == executor_.current_shard())
      return std::nullopt;
    return *target;
  }
  return std::nullopt;
}

}  // namespace tholos::coordinator
