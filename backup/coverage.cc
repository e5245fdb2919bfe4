#include "backup/coverage.h"

#include "absl/algorithm/container.h"
#include "ring/quorums.h"

namespace tholos::backup {

replica::TokenSet OwnedTokens(const ring::ClusterState& state, const std::string& keyspace,
                              const ring::NodeId& node) {
  replica::TokenSet owned;
  for (const ring::RangeReplicas& range :
       state.Ranges(keyspace).value_or(std::vector<ring::RangeReplicas>())) {
    if (absl::c_linear_search(range.replicas, node))
      owned.push_back(sstable::IntervalOf(range.range));
  }
  return replica::Normalized(std::move(owned));
}

replica::TokenSet UncoveredTokens(const ring::ClusterState& state, const std::string& keyspace,
                                  const std::map<ring::NodeId, replica::TokenSet>& copies) {
  const auto ranges = state.Ranges(keyspace);
  if (!ranges.ok()) return {sstable::TokenInterval::All()};
  replica::TokenSet uncovered;
  for (const ring::RangeReplicas& range : *ranges) {
    const sstable::TokenInterval tokens = sstable::IntervalOf(range.range);
    absl::flat_hash_set<ring::NodeId> absent;
    for (const ring::NodeId& node : range.replicas) {
      const auto copy = copies.find(node);
      if (copy == copies.end() || !replica::Minus({tokens}, copy->second).empty())
        absent.insert(node);
    }
    if (ring::HaveAQuorum(state, range.replicas, absent)) uncovered.push_back(tokens);
  }
  return replica::Normalized(std::move(uncovered));
}

}  // namespace tholos::backup
