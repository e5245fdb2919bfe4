#include "ring/quorums.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_map.h"

namespace tholos::ring {
namespace {

using Nodes = absl::flat_hash_set<NodeId>;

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

size_t CountOwners(const ClusterState& state, const ReplicaSet& replicas, DatacenterId datacenter,
                   const Nodes& away) {
  return static_cast<size_t>(
      std::count_if(replicas.begin(), replicas.end(), [&](const NodeId& replica) {
        const bool counts =
            datacenter == kNoDatacenter || state.DatacenterOf(replica) == datacenter;
        return counts && !away.contains(replica);
      }));
}

// The copies that are counted together are those in `datacenter`, or all if that is kNoDatacenter.
bool CanBeWritten(const ClusterState& state, const RangeReplicas& range, uint32_t factor,
                  DatacenterId datacenter, const Nodes& away) {
  const auto all = [&](const ReplicaSet& set) { return CountOwners(state, set, datacenter, {}); };
  const auto alive = [&](const ReplicaSet& set) {
    return CountOwners(state, set, datacenter, away);
  };
  const size_t quorum = factor / 2 + 1;
  if (all(range.replicas) < quorum) return true;  // it never can
  const size_t staying = alive(range.replicas) - alive(range.leaving);
  if (all(range.pending) == all(range.leaving) && staying >= quorum) return true;
  return alive(range.replicas) + alive(range.pending) >= quorum + all(range.pending);
}

}  // namespace

std::vector<std::string> KeyspacesWithoutWrites(const ClusterState& state, const Nodes& away) {
  std::vector<std::string> lacking;
  for (const data::KeyspaceSchema* keyspace : state.schema().keyspaces()) {
    const auto ranges = state.Ranges(keyspace->name);
    const auto strategy = state.StrategyOf(keyspace->name);
    if (!ranges.ok() || !strategy.ok()) continue;
    std::vector<std::pair<DatacenterId, uint32_t>> groups = {{kNoDatacenter, (*strategy)->factor}};
    if ((*strategy)->kind == ReplicationStrategy::Kind::kNetworkTopology) {
      groups.clear();
      for (size_t id = 0; id < state.datacenters().size(); ++id) {
        const uint32_t factor = (*strategy)->FactorIn(state.datacenters()[id]);
        if (factor > 0) groups.emplace_back(static_cast<DatacenterId>(id), factor);
      }
    }
    const bool lacks = std::any_of(ranges->begin(), ranges->end(), [&](const RangeReplicas& range) {
      return std::any_of(groups.begin(), groups.end(), [&](const auto& group) {
        return !CanBeWritten(state, range, group.second, group.first, away);
      });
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
      if (moving && range.pending.empty() && range.leaving.empty()) continue;
      if (HaveAQuorum(state, range.replicas, nodes)) return keyspace->name;
    }
  }
  return "";
}

}  // namespace tholos::ring
