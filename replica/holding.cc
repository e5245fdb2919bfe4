#include "replica/holding.h"

#include <algorithm>

namespace tholos::replica {
namespace {

bool Has(const ring::ReplicaSet& replicas, const ring::NodeId& node) {
  return std::find(replicas.begin(), replicas.end(), node) != replicas.end();
}

bool Overlap(const data::TokenRange& a, const data::TokenRange& b) {
  const auto begins_before_end_of = [](const data::TokenRange& one, const data::TokenRange& other) {
    return other.end == data::kMinToken || one.start < other.end;
  };
  return begins_before_end_of(a, b) && begins_before_end_of(b, a);
}

}  // namespace

bool Holds(const ring::ClusterState& state, const ring::NodeId& node, std::string_view keyspace,
           const data::TokenRange& range, Use use) {
  const auto holds = [&](const ring::ReplicaSet& natural, const ring::ReplicaSet& pending) {
    return Has(natural, node) || (use == Use::kWrite && Has(pending, node));
  };
  if (range.end != data::kMinToken && range == RangeOf(range.end)) {
    const auto replicas = state.FindTokenReplicas(keyspace, range.end);
    return !replicas.ok() || holds((*replicas)->natural, (*replicas)->pending);
  }
  const auto ranges = state.Ranges(keyspace);
  return !ranges.ok() || std::all_of(ranges->begin(), ranges->end(), [&](const auto& each) {
    return !Overlap(each.range, range) || holds(each.replicas, each.pending);
  });
}

std::vector<ring::NodeId> DisplacedNodes(const ring::ClusterState& state) {
  std::vector<ring::NodeId> displaced;
  for (const auto& [joining_id, joining] : state.nodes()) {
    if (joining.status != ring::NodeStatus::kJoining) continue;
    for (const auto& [id, other] : state.nodes()) {
      if (other.status != ring::NodeStatus::kJoining && other.internode == joining.internode)
        displaced.push_back(id);
    }
  }
  return displaced;
}

bool MayStandIn(const ring::ClusterState& state, const ring::NodeId& node) {
  const ring::NodeInfo* const self = state.Find(node);
  if (self == nullptr) return true;
  return self->status == ring::NodeStatus::kJoining &&
         std::ranges::any_of(state.nodes(), [self](const auto& other) {
           return other.first != self->id && other.second.internode == self->internode;
         });
}

}  // namespace tholos::replica
