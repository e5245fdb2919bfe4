#include "ring/token_balance.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/container/btree_set.h"
#include "ring/placement.h"
#include "ring/token_allocator.h"

namespace tholos::ring {
namespace {

constexpr double kTokenSpace = 0x1p64;
constexpr double kWhole = 0.999;  // A sum of all ranges is at least this.
constexpr int kRoundsMax = 400;
// A token is shifted if the nodes on its sides deviate by that much. It is halved when a round gains less than
// kGainMin of the spread.
constexpr double kDeviationFirst = 0.04;
constexpr double kDeviationLeast = 0.002;
constexpr double kGainMin = 0.002;
// In one round a token goes at most this part of the way to the next one.
constexpr double kStepMax = 0.4;
// Tokens that stand side by side may be in each other's way. When nothing else helps they may pass each other, by this
// part of the mean distance between tokens, so often.
constexpr double kPassing = 0.5;
constexpr int kPassingRoundsMax = 16;

double Distance(data::Token from, data::Token to) {
  const uint64_t width = static_cast<uint64_t>(to) - static_cast<uint64_t>(from);
  return width == 0 ? 1 : static_cast<double>(width) / kTokenSpace;
}

// What each node owns under one strategy. Nodes are numbered.
struct Shares {
  std::vector<std::vector<size_t>> replicas;  // of the range that ends at each token
  std::vector<size_t> group;                  // of the nodes that one is compared with
  std::vector<double> owned;
  std::vector<double> fair;  // its part of what its group owns
};

class Balance {
 public:
  Balance(const std::vector<NodeInfo>& nodes, const std::vector<ReplicationStrategy>& strategies,
          const Weights& weights)
      : strategies_(strategies) {
    std::map<std::pair<std::string, std::string>, uint16_t> racks;
    for (const NodeInfo& node : nodes) {
      if (node.tokens.empty()) continue;
      if (!absl::c_linear_search(datacenters_, node.datacenter))
        datacenters_.push_back(node.datacenter);
      RingToken place{.node = node.id};
      place.datacenter = absl::c_find(datacenters_, node.datacenter) - datacenters_.begin();
      place.rack = racks.try_emplace({node.datacenter, node.rack}, racks.size()).first->second;
      numbers_[node.id] = places_.size();
      places_.push_back(place);
      weights_.push_back(WeightOf(weights, node.id));
      for (const data::Token token : node.tokens) {
        place.token = token;
        if (token != data::kMinToken && taken_.insert(token).second) ring_.push_back(place);
      }
    }
    Measure();
  }

  double spread() const { return spread_; }

  std::optional<double> WeightOfShare(const NodeId& id) const {
    if (!numbers_.contains(id)) return std::nullopt;
    const size_t node = numbers_.at(id);
    std::vector<double> weights;
    for (const Shares& shares : shares_) {
      double owned = 0;
      double weight = 0;
      bool all_own_all = shares.owned[node] > kWhole;
      for (size_t other = 0; other < places_.size(); ++other) {
        if (other == node || shares.group[other] != shares.group[node]) continue;
        owned += shares.owned[other];
        weight += weights_[other];
        all_own_all &= shares.owned[other] > kWhole;
      }
      if (owned > 0 && !all_own_all) weights.push_back(shares.owned[node] * weight / owned);
    }
    if (weights.empty()) return std::nullopt;
    return absl::c_accumulate(weights, 0.0) / static_cast<double>(weights.size());
  }

  // Every token once; it has at least `room_min`, in mean distances between tokens. Shares follow the shifts as if
  // tokens kept their order, which they need not: so they are measured anew afterwards.
  void Round(double deviation_min, double room_min) {
    for (size_t i = 0; i < ring_.size(); ++i)
      Shift(i, deviation_min, room_min / static_cast<double>(ring_.size()));
    Measure();
  }

  TokensByNode Tokens() const {
    TokensByNode tokens;
    for (const RingToken& place : ring_) tokens[place.node].push_back(place.token);
    return tokens;
  }

 private:
  size_t After(size_t i) const { return i + 1 == ring_.size() ? 0 : i + 1; }
  size_t Before(size_t i) const { return i == 0 ? ring_.size() - 1 : i - 1; }

  // The first of the nodes that `node` is compared with.
  size_t GroupOf(const ReplicationStrategy& strategy, const RingToken& node) const {
    if (strategy.kind == ReplicationStrategy::Kind::kSimple) return 0;
    std::map<uint16_t, double> sizes;  // of the racks
    for (size_t other = 0; other < places_.size(); ++other) {
      if (places_[other].datacenter == node.datacenter)
        sizes[places_[other].rack] += weights_[other];
    }
    const bool alike = absl::c_all_of(sizes, [&sizes](const auto& rack) {
      return std::abs(rack.second - sizes.begin()->second) < 1e-6;
    });
    const bool by_rack = !alike && sizes.size() <= strategy.FactorIn(datacenters_[node.datacenter]);
    const auto first = absl::c_find_if(places_, [&](const RingToken& other) {
      return by_rack ? other.rack == node.rack : other.datacenter == node.datacenter;
    });
    return static_cast<size_t>(first - places_.begin());
  }

  void Measure() {
    absl::c_sort(ring_, [](const RingToken& a, const RingToken& b) { return a.token < b.token; });
    shares_.resize(strategies_.size());
    spread_ = 0;
    for (size_t s = 0; s < strategies_.size(); ++s) {
      Shares& shares = shares_[s];
      for (size_t node = shares.group.size(); node < places_.size(); ++node)
        shares.group.push_back(GroupOf(strategies_[s], places_[node]));
      Place(strategies_[s], &shares);
      spread_ = std::max(spread_, Compare(&shares));
    }
  }

  void Place(const ReplicationStrategy& strategy, Shares* shares) const {
    const Placement placement(strategy, ring_, datacenters_);
    shares->replicas.assign(ring_.size(), {});
    shares->owned.assign(places_.size(), 0);
    for (size_t i = 0; i < ring_.size(); ++i) {
      const double width = Distance(ring_[Before(i)].token, ring_[i].token);
      for (const NodeId& replica : placement.From(i)) {
        shares->replicas[i].push_back(numbers_.at(replica));
        shares->owned[shares->replicas[i].back()] += width;
      }
    }
  }

  // Notes what is fair, and returns the spread.
  double Compare(Shares* shares) const {
    std::map<size_t, std::vector<size_t>> groups;
    for (size_t node = 0; node < places_.size(); ++node)
      groups[shares->group[node]].push_back(node);
    shares->fair.assign(places_.size(), 0);
    double spread = 0;
    for (const auto& [group, nodes] : groups) {
      std::vector<double> weights;
      double owned = 0;
      for (const size_t node : nodes) {
        weights.push_back(weights_[node]);
        owned += shares->owned[node];
      }
      if (owned == 0) continue;
      const std::vector<double> fair = FairShares(weights, owned);
      std::vector<double> ratios;
      for (size_t i = 0; i < nodes.size(); ++i) {
        shares->fair[nodes[i]] = fair[i];
        ratios.push_back(shares->owned[nodes[i]] / fair[i]);
      }
      const auto [least, most] = absl::c_minmax_element(ratios);
      spread = std::max(spread, (*most / std::max(*least, 1 / kTokenSpace)) - 1);
    }
    return spread;
  }

  // Calls visit(shares, node, +1 or -1) for those who gain, or lose, where token i goes forward.
  template <typename Visit>
  void ForEachSide(size_t i, Visit visit) {
    for (Shares& shares : shares_) {
      const std::vector<size_t>& before = shares.replicas[i];
      const std::vector<size_t>& behind = shares.replicas[After(i)];
      for (const size_t node : before)
        if (!absl::c_linear_search(behind, node)) visit(shares, node, +1);
      for (const size_t node : behind)
        if (!absl::c_linear_search(before, node)) visit(shares, node, -1);
    }
  }

  // The way to the next token in that direction. Those of other datacenters count only for SimpleStrategy.
  double Room(size_t i, bool forward) const {
    const bool all_count = absl::c_any_of(strategies_, [](const ReplicationStrategy& strategy) {
      return strategy.kind == ReplicationStrategy::Kind::kSimple;
    });
    size_t other = i;
    do {
      other = forward ? After(other) : Before(other);
    } while (!all_count && ring_[other].datacenter != ring_[i].datacenter);
    return forward ? Distance(ring_[i].token, ring_[other].token)
                   : Distance(ring_[other].token, ring_[i].token);
  }

  void Shift(size_t i, double deviation_min, double room_min) {
    double slope = 0, curve = 0, weight = 0;
    ForEachSide(i, [&](const Shares& shares, size_t node, int sign) {
      const double unit = 1 / shares.fair[node];
      slope += sign * (shares.owned[node] * unit - 1) * unit;
      curve += unit * unit;
      weight += unit;
    });
    if (weight == 0 || std::abs(slope) / weight < deviation_min) return;
    const double room = kStepMax * std::max(Room(i, /*forward=*/slope < 0), room_min);
    const double shift = std::clamp(-slope / curve, -room, room);
    const auto token =
        static_cast<data::Token>(static_cast<uint64_t>(ring_[i].token) +
                                 static_cast<uint64_t>(static_cast<int64_t>(shift * kTokenSpace)));
    if (token == data::kMinToken || !taken_.insert(token).second) return;
    ring_[i].token = token;
    ForEachSide(
        i, [shift](Shares& shares, size_t node, int sign) { shares.owned[node] += sign * shift; });
  }

  const std::vector<ReplicationStrategy>& strategies_;
  std::vector<std::string> datacenters_;
  std::vector<RingToken> places_;  // one for each node, without a token
  std::vector<double> weights_;
  std::map<NodeId, size_t> numbers_;
  std::vector<RingToken> ring_;
  absl::btree_set<data::Token> taken_;  // now or earlier
  std::vector<Shares> shares_;          // by strategy
  double spread_ = 0;
};

struct Best {
  TokensByNode tokens;  // empty: nothing has come below `spread` yet
  double spread = 0;
};

void Descend(Balance& balance, Best* best) {
  double deviation_min = kDeviationFirst;
  bool stuck = false;
  int passing_rounds = 0;
  for (int round = 0;; ++round) {
    const double spread = balance.spread();
    if (spread < best->spread) *best = {balance.Tokens(), spread};
    if (round == kRoundsMax || spread <= kSpreadGoal) return;
    const bool good_enough = !best->tokens.empty() && best->spread <= kSpreadMax;
    if (stuck && (good_enough || ++passing_rounds > kPassingRoundsMax)) return;
    balance.Round(deviation_min, stuck ? kPassing : 0);
    const bool gained = stuck || balance.spread() < spread * (1 - kGainMin);
    stuck = !gained && deviation_min == kDeviationLeast;
    if (!gained) deviation_min = std::max(deviation_min / 2, kDeviationLeast);
  }
}

}  // namespace

double SpreadOf(const std::vector<NodeInfo>& nodes,
                const std::vector<ReplicationStrategy>& strategies, const Weights& weights) {
  return Balance(nodes, strategies, weights).spread();
}

std::optional<double> WeightOfShare(const NodeId& node, const std::vector<NodeInfo>& nodes,
                                    const std::vector<ReplicationStrategy>& strategies,
                                    const Weights& weights) {
  return Balance(nodes, strategies, weights).WeightOfShare(node);
}

TokensByNode EvenOut(const std::vector<NodeInfo>& nodes,
                     const std::vector<ReplicationStrategy>& strategies, const Weights& weights) {
  Balance shifted(nodes, strategies, weights);
  const double first_spread = shifted.spread();
  if (first_spread <= kSpreadGoal) return {};
  const TokensByNode before = shifted.Tokens();
  Best best{.spread = (first_spread + kSpreadGoal) / 2};
  Descend(shifted, &best);
  // Shifts move the least data, but with three replicas they cannot give a node much more than twice the share of another.
  if ((best.tokens.empty() ? first_spread : best.spread) > kSpreadMax) {
    Balance recounted(WithTokensForWeights(nodes, weights), strategies, weights);
    if (recounted.Tokens() != before) Descend(recounted, &best);
  }
  std::erase_if(best.tokens,
                [&before](const auto& node) { return node.second == before.at(node.first); });
  return best.tokens;
}

}  // namespace tholos::ring
