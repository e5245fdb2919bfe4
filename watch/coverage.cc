#include "watch/coverage.h"

#include <algorithm>
#include <set>
#include <utility>

namespace tholos::watch {

TokenSet TokensOf(const TokensByNode& all, const ring::NodeId& node) {
  const auto found = all.find(node);
  return found == all.end() ? TokenSet() : found->second;
}

std::vector<Placement> PlacementsOf(const ring::ClusterState& state, const std::string& keyspace,
                                    sstable::TokenInterval tokens) {
  std::vector<Placement> placements;
  if (tokens.first == tokens.last) {
    if (const auto replicas = state.FindTokenReplicas(keyspace, tokens.first); replicas.ok())
      placements.push_back({tokens, (*replicas)->natural, (*replicas)->pending});
  } else if (const auto ranges = state.Ranges(keyspace); ranges.ok()) {
    for (const ring::RangeReplicas& range : *ranges) {
      if (const auto part = sstable::Intersection(sstable::IntervalOf(range.range), tokens))
        placements.push_back({*part, range.replicas, range.pending});
    }
  }
  return placements;
}

// Data may have been streamed on several times. No node streams what it receives under the same epoch.
TokensByNode Inherited(const UnloggedData& unlogged,
                       const std::function<TokenSet(const ring::NodeId&)>& undelivered) {
  TokensByNode inherited;
  for (const auto& [origin, tokens] : unlogged) {
    const TokenSet passed = replica::Common(
        tokens, replica::Union(undelivered(origin.source), TokensOf(inherited, origin.source)));
    if (!passed.empty()) inherited[origin.node] = replica::Union(inherited[origin.node], passed);
  }
  return inherited;
}

bool HidesQuorum(const ring::ClusterState& state, const std::string& keyspace,
                 const std::vector<Placement>& placements, const TokensByNode& inherited,
                 const TokensByNode& unread) {
  const auto strategy = state.StrategyOf(keyspace);
  const bool by_datacenter = strategy.ok() && !(*strategy)->by_datacenter.empty();
  for (const Placement& placement : placements) {
    std::map<ring::DatacenterId, ring::ReplicaSet> groups = {
        {ring::kNoDatacenter, placement.natural}};
    for (const ring::NodeId& node : placement.natural) {
      if (by_datacenter) groups[state.DatacenterOf(node)].push_back(node);
    }
    for (const auto& [datacenter, group] : groups) {
      TokenSet affected;
      std::vector<TokenSet> hidden;
      for (const ring::NodeId& node : group) {
        const TokenSet own = replica::Common(TokensOf(inherited, node), {placement.tokens});
        affected = replica::Union(affected, own);
        hidden.push_back(replica::Union(own, TokensOf(unread, node)));
      }
      if (!replica::Common(affected, replica::InAtLeast(group.size() / 2 + 1, hidden)).empty())
        return true;
    }
  }
  return false;
}

bool HasAllReplicas(const std::vector<Placement>& placements, const TokensByNode& nodes) {
  return std::ranges::any_of(placements, [&nodes](const Placement& placement) {
    TokenSet common = {placement.tokens};
    for (const ring::NodeId& node : placement.natural)
      common = replica::Common(common, TokensOf(nodes, node));
    return !placement.natural.empty() && !common.empty();
  });
}

std::vector<ring::NodeId> ReduceToQuorums(const std::vector<Placement>& placements,
                                          const std::vector<ring::NodeId>& nodes, size_t quorum) {
  std::set<ring::NodeId> kept(nodes.begin(), nodes.end());
  const auto is_kept = [&kept](const ring::NodeId& node) { return kept.contains(node); };
  for (const ring::NodeId& node : nodes) {
    const auto needs_it = [&](const Placement& placement) {
      return std::ranges::count(placement.natural, node) > 0 &&
             std::cmp_less_equal(std::ranges::count_if(placement.natural, is_kept), quorum);
    };
    if (std::ranges::none_of(placements, needs_it)) kept.erase(node);
  }
  return {kept.begin(), kept.end()};
}

}  // namespace tholos::watch
