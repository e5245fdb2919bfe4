#include "cluster/acquisitions.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <set>

#include "absl/algorithm/container.h"
#include "cluster/metadata.h"

namespace tholos::cluster {
namespace {

using sstable::TokenInterval;
using sstable::TokenIntervals;

void AppendJoined(const TokenInterval& interval, TokenIntervals* out) {
  if (!out->empty() && out->back().last == interval.first - 1) {
    out->back().last = interval.last;
  } else {
    out->push_back(interval);
  }
}

// `kept` are the tokens whose records stay as they are.
void Record(const TokenIntervals& kept, const TokenIntervals& acquired, const RingChange& change,
            std::vector<Acquisition>* list) {
  std::vector<Acquisition> next;
  for (const Acquisition& old : *list) {
    for (const TokenInterval& part : sstable::Intersection(kept, old.tokens))
      next.push_back({part, old.epoch});
  }
  for (const TokenInterval& interval : acquired) next.push_back({interval, change.plan});
  auto first = next.begin();
  while (static_cast<size_t>(next.end() - first) > kAcquisitionsMax && first->epoch < change.began)
    ++first;
  list->assign(first, next.end());
}

}  // namespace

TokenIntervals Difference(TokenIntervals a, const TokenIntervals& b) {
  for (const TokenInterval& interval : b) a = sstable::Without(a, interval);
  return a;
}

TokenIntervals Common(const TokenIntervals& a, const TokenIntervals& b) {
  TokenIntervals common;
  for (const TokenInterval& interval : b) {
    for (const TokenInterval& part : sstable::Intersection(a, interval)) common.push_back(part);
  }
  return common;
}

TokenIntervals Union(const TokenIntervals& a, const TokenIntervals& b) {
  TokenIntervals all = Difference(b, a);
  all.insert(all.end(), a.begin(), a.end());
  std::sort(all.begin(), all.end());
  TokenIntervals joined;
  for (const TokenInterval& interval : all) AppendJoined(interval, &joined);
  return joined;
}

NodeTokens TokensOfNode(const std::vector<ring::RangeReplicas>& ranges, const ring::NodeId& node) {
  NodeTokens tokens;
  for (const ring::RangeReplicas& range : ranges) {
    // The range behind the largest possible token is empty, which no interval can express.
    if (range.range.start == std::numeric_limits<data::Token>::max()) continue;
    const TokenInterval interval = sstable::IntervalOf(range.range);
    const bool natural = absl::c_linear_search(range.replicas, node);
    const bool pending = absl::c_linear_search(range.pending, node);
    if (natural || pending) AppendJoined(interval, &tokens.held);
    if (pending) AppendJoined(interval, &tokens.pending);
    if (range.replicas.size() > (natural ? 1U : 0U)) AppendJoined(interval, &tokens.elsewhere);
  }
  return tokens;
}

void RecordAcquisitions(const Metadata& before, Metadata* next) {
  if (!next->ring_change.has_value() || next->ring_change->plan != next->epoch) return;
  auto all = std::make_shared<Acquisitions>(*next->acquisitions);
  std::erase_if(*all, [next](const auto& entry) {
    const auto& [node, keyspace] = entry.first;
    return !next->members.contains(node) || next->schema->FindKeyspace(keyspace) == nullptr;
  });
  const ring::ClusterState::Ptr state = next->State();
  const ring::ClusterState::Ptr old =
      before.ring_change.has_value() ? before.State() : ring::ClusterState::Empty();
  for (const data::KeyspaceSchema* keyspace : next->schema->keyspaces()) {
    const auto ranges = state->Ranges(keyspace->name);
    if (!ranges.ok()) continue;
    const auto old_ranges =
        old->Ranges(keyspace->name).value_or(std::vector<ring::RangeReplicas>());
    std::set<ring::NodeId> pending;
    for (const ring::RangeReplicas& range : *ranges)
      pending.insert(range.pending.begin(), range.pending.end());
    for (const ring::NodeId& node : pending) {
      const NodeTokens tokens = TokensOfNode(*ranges, node);
      const TokenIntervals acquired =
          Difference(tokens.pending, TokensOfNode(old_ranges, node).held);
      if (acquired.empty()) continue;
      Record(Difference(tokens.held, acquired), acquired, *next->ring_change,
             &(*all)[{node, keyspace->name}]);
    }
  }
  next->acquisitions = std::move(all);
}

TokenIntervals AcquiredAfter(const Metadata& now, const ring::NodeId& node,
                             const std::string& keyspace, const NodeTokens& tokens,
                             uint64_t epoch) {
  const bool began_later =
      now.ring_change.has_value() && !now.ring_change->switched && now.ring_change->began > epoch;
  TokenIntervals acquired = began_later ? tokens.pending : TokenIntervals();
  const auto list = now.acquisitions->find({node, keyspace});
  if (list == now.acquisitions->end()) return acquired;
  TokenIntervals recorded;
  for (const Acquisition& each : list->second) {
    if (each.epoch > epoch) {
      recorded.push_back(each.tokens);
    } else {
      acquired = sstable::Without(acquired, each.tokens);
    }
  }
  std::sort(recorded.begin(), recorded.end());
  return Union(acquired, recorded);
}

}  // namespace tholos::cluster
