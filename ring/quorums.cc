#include "ring/quorums.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_map.h"

namespace tholos::ring {
namespace {

using Nodes = absl::flat_hash_set<NodeId>;

size_t CountOwners(const ClusterState& state, const ReplicaSet& replicas, DatacenterId datacenter,
                   const Nodes& away) {
  return static_cast<size_t>(
      std::count_if(replicas.begin(), replicas.end(), [&](const NodeId& replica) {
        const bool counts =
            datacenter == kNoDatacenter || state.DatacenterOf(replica) == datacenter;
        return counts && !away.contains(replica);
      }));
}

// Whether the nodes that are not away form a quorum of `replicas`: of all of them, or of those in each
// datacenter under NetworkTopologyStrategy. A set that is smaller than its quorum is not judged.
bool HasLiveQuorum(const ClusterState& state, const ReplicationStrategy& strategy,
                   const ReplicaSet& replicas, const Nodes& away) {
  const auto has_quorum = [&](DatacenterId datacenter, uint32_t factor) {
    const size_t quorum = factor / 2 + 1;
    return CountOwners(state, replicas, datacenter, {}) < quorum ||
           CountOwners(state, replicas, datacenter, away) >= quorum;
  };
  if (strategy.kind == ReplicationStrategy::Kind::kSimple)
    return has_quorum(kNoDatacenter, strategy.factor);
  for (size_t id = 0; id < state.datacenters().size(); ++id) {
    if (!has_quorum(static_cast<DatacenterId>(id), strategy.FactorIn(state.datacenters()[id])))
      return false;
  }
  return true;
}

}  // namespace

bool HaveAQuorum(const ClusterState& state, const ReplicaSet& replicas, const Nodes& nodes) {
  absl::flat_hash_map<DatacenterId, std::pair<size_t, size_t>> counts;  // these, and all
  size_t these = 0;
  for (const NodeId& replica : replicas) {
    auto& [of_these, all] = counts[state.DatacenterOf(replica)];
    ++all;
    if (!nodes.contains(replica)) continue;
    ++of_these;
    ++these;
  }
  return 2 * these > replicas.size() ||
         std::any_of(counts.begin(), counts.end(),
                     [](const auto& of) { return 2 * of.second.first > of.second.second; });
}

std::vector<std::string> KeyspacesWithoutWrites(const ClusterState& state, const Nodes& away) {
  std::vector<std::string> lacking;
  for (const data::KeyspaceSchema* keyspace : state.schema().keyspaces()) {
    const auto ranges = state.Ranges(keyspace->name);
    const auto strategy = state.StrategyOf(keyspace->name);
    if (!ranges.ok() || !strategy.ok()) continue;
    const bool lacks = std::any_of(ranges->begin(), ranges->end(), [&](const RangeReplicas& range) {
      const TokenReplicas& replicas = **state.FindTokenReplicas(keyspace->name, range.range.end);
      return !HasLiveQuorum(state, **strategy, replicas.natural, away) ||
             (replicas.other_strategy != nullptr &&
              !HasLiveQuorum(state, *replicas.other_strategy, replicas.other, away));
    });
    if (lacks) lacking.push_back(keyspace->name);
  }
  return lacking;
}

bool AreAQuorum(const ClusterState& state, const std::string& keyspace, const Nodes& nodes) {
  const auto ranges = state.Ranges(keyspace);
  return ranges.ok() && std::ranges::any_of(*ranges, [&](const RangeReplicas& range) {
           return HaveAQuorum(state, range.replicas, nodes);
         });
}

std::string KeyspaceWithAQuorum(const ClusterState& state, const Nodes& nodes, bool moving) {
  if (nodes.empty()) return "";
  for (const data::KeyspaceSchema* keyspace : state.schema().keyspaces()) {
    const auto ranges = state.Ranges(keyspace->name);
    if (!ranges.ok()) continue;
    for (const RangeReplicas& range : *ranges) {
      const TokenReplicas& replicas = **state.FindTokenReplicas(keyspace->name, range.range.end);
      if (moving && replicas.other_strategy == nullptr) continue;
      if (HaveAQuorum(state, range.replicas, nodes)) return keyspace->name;
    }
  }
  return "";
}

bool IsInOneDatacenter(const ClusterState& state, const data::TableId& table) {
  const data::TableSchema* const schema = state.schema().PeekTable(table);
  if (state.datacenters().size() <= 1 || schema == nullptr) return true;
  const auto strategy = state.StrategyOf(schema->keyspace);
  if (!strategy.ok() || (*strategy)->by_datacenter.size() != 1) return false;
  const auto before = state.transition().replication_before.find(schema->keyspace);
  if (before == state.transition().replication_before.end()) return true;
  const auto is_there = [&strategy](const auto& replication) {
    const auto other = ReplicationStrategy::Parse(replication);
    return other.ok() && other->by_datacenter.size() == 1 &&
           (*strategy)->by_datacenter.contains(other->by_datacenter.begin()->first);
  };
  return is_there(before->second) &&
         is_there(state.schema().FindKeyspace(schema->keyspace)->replication);
}

}  // namespace tholos::ring
