#include "repair/groups.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "cluster/system_replication.h"
#include "replica/decisions.h"

namespace tholos::repair {

Care CareOf(const ring::ClusterState& state, const data::TableSchema& table) {
  if (table.keyspace == cluster::kExpendableKeyspace || !state.StrategyOf(table.keyspace).ok())
    return Care::kNone;
  return table.name == replica::kDecisionsTable ? Care::kAfterLoss : Care::kFull;
}

bool Group::Has(const ring::NodeId& node) const {
  return std::ranges::binary_search(replicas, node);
}

std::vector<Group> GroupsOf(const ring::ClusterState& state, std::string_view keyspace) {
  auto ranges = state.Ranges(keyspace);
  if (!ranges.ok()) return {};
  const ring::Transition& transition = state.transition();
  const bool all_change =
      !transition.rebuilds.empty() || transition.replication_before.contains(std::string(keyspace));
  std::map<std::tuple<ring::ReplicaSet, ring::ReplicaSet, bool>, sstable::TokenIntervals> tokens;
  for (ring::RangeReplicas& range : *ranges) {
    std::ranges::sort(range.replicas);
    std::ranges::sort(range.pending);
    const bool changing = all_change || !range.pending.empty() || !range.leaving.empty();
    tokens[{range.replicas, range.pending, changing}].push_back(sstable::IntervalOf(range.range));
  }
  std::vector<Group> groups;
  groups.reserve(tokens.size());
  for (auto& [key, intervals] : tokens) {
    const auto& [replicas, pending, changing] = key;
    groups.push_back({replicas, pending, changing, replica::Normalized(std::move(intervals))});
  }
  return groups;
}

replica::TokenSet SharedTokens(const std::vector<Group>& groups, const ring::NodeId& node) {
  sstable::TokenIntervals shared;
  for (const Group& group : groups) {
    if (group.replicas.size() + group.pending.size() > 1 &&
        (group.Has(node) || std::ranges::binary_search(group.pending, node))) {
      shared.insert(shared.end(), group.tokens.begin(), group.tokens.end());
    }
  }
  return replica::Normalized(std::move(shared));
}

replica::TokenSet ServedTokens(const std::vector<Group>& groups, const ring::NodeId& node) {
  sstable::TokenIntervals served;
  for (const Group& group : groups)
    if (group.Has(node)) served.insert(served.end(), group.tokens.begin(), group.tokens.end());
  return replica::Normalized(std::move(served));
}

bool TakesPartInChange(const std::vector<Group>& groups, const ring::NodeId& node) {
  return std::ranges::any_of(groups, [&node](const Group& group) {
    return group.changing && (group.Has(node) || std::ranges::binary_search(group.pending, node));
  });
}

replica::TokenSet FirstTokens(const replica::TokenSet& tokens, double share) {
  // A cut at the end of a bucket of marks lets both sessions clear their marks.
  constexpr uint64_t kBucketMask = ~uint64_t{0} >> 17;
  double left = share * sstable::TokenInterval::All().width();
  replica::TokenSet first;
  for (sstable::TokenInterval interval : tokens) {
    const bool cut = left < interval.width();
    if (cut) {
      const uint64_t end = static_cast<uint64_t>(interval.first) + static_cast<uint64_t>(left);
      interval.last =
          std::clamp(static_cast<data::Token>(end | kBucketMask), interval.first, interval.last);
    }
    first.push_back(interval);
    if (cut) break;
    left -= interval.width();
  }
  return first;
}

}  // namespace tholos::repair
