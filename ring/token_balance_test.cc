#include "ring/token_balance.h"

#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <string>

#include "base/strings.h"
#include "gtest/gtest.h"
#include "ring/token_allocator.h"

namespace tholos::ring {
namespace {

using Options = std::map<std::string, std::string>;

Options Simply(int copies) {
  return {{"class", "SimpleStrategy"}, {"replication_factor", base::StrCat(copies)}};
}

Options InEach(int datacenters, int copies) {
  Options options = {{"class", "NetworkTopologyStrategy"}};
  for (int i = 0; i < datacenters; ++i) options[base::StrCat("dc", i)] = base::StrCat(copies);
  return options;
}

// A cluster that is looked after as the log's leader does it. What it owns is asked of ClusterState, as requests do.
class TendedRing {
 public:
  TendedRing(std::vector<Options> keyspaces, int datacenters, int racks, uint64_t seed)
      : datacenters_(datacenters), racks_(racks), random_(seed) {
    data::Schema schema;
    for (const Options& options : keyspaces) {
      names_.push_back(base::StrCat("k", names_.size()));
      schema = *schema.WithKeyspace({.name = names_.back(), .replication = options}, 1);
      strategies_.push_back(*ReplicationStrategy::Parse(options));
    }
    schema_ = std::make_shared<const data::Schema>(std::move(schema));
  }

  size_t size() const { return nodes_.size(); }

  // One in each rack of each datacenter.
  void Grow() {
    for (int place = 0; place < datacenters_ * racks_; ++place) {
      NodeInfo node{.id = NodeId::Random(random_),
                    .datacenter = base::StrCat("dc", place % datacenters_),
                    .rack = base::StrCat("r", place / datacenters_)};
      node.tokens = AllocateTokens(RivalsOf(node, nodes_), kTokensPerNode, random_);
      nodes_.push_back(std::move(node));
    }
    Tend();
  }
  // Any one of each rack.
  void Shrink() {
    const size_t places = static_cast<size_t>(datacenters_) * static_cast<size_t>(racks_);
    for (size_t place = 0; place < places; ++place) {
      std::swap(nodes_[random_.Below(nodes_.size() / places) * places + place],
                nodes_[nodes_.size() - places + place]);
    }
    nodes_.resize(nodes_.size() - places);
    Tend();
  }

  // Nodes are compared within their datacenters.
  double Spread() const {
    const ClusterState::Ptr state = ClusterState::Make(1, nodes_, schema_);
    double spread = 0;
    for (const std::string& keyspace : names_) {
      std::map<NodeId, double> owned;
      const auto ranges = state->Ranges(keyspace);
      for (const RangeReplicas& range : *ranges)
        for (const NodeId& node : range.replicas) owned[node] += WidthOf(range.range);
      std::map<std::string, std::multiset<double>> datacenters;
      for (const NodeInfo& node : nodes_) datacenters[node.datacenter].insert(owned[node.id]);
      for (const auto& [name, shares] : datacenters)
        spread = std::max(spread, *shares.rbegin() / *shares.begin() - 1);
    }
    return spread;
  }
  // What evening out has moved of the first keyspace, in shares of one node.
  double moved() const { return moved_; }

 private:
  static double WidthOf(const data::TokenRange& range) {
    const uint64_t width = static_cast<uint64_t>(range.end) - static_cast<uint64_t>(range.start);
    return width == 0 ? 1 : static_cast<double>(width) / 0x1p64;
  }

  void Tend() {
    if (SpreadOf(nodes_, strategies_) <= kSpreadMax) return;
    const TokensByNode tokens = EvenOut(nodes_, strategies_);
    const auto ranges =
        ClusterState::Make(1, nodes_, schema_, {.tokens_after = tokens})->Ranges(names_[0]);
    for (const RangeReplicas& range : *ranges) {
      moved_ += WidthOf(range.range) * static_cast<double>(range.pending.size() * nodes_.size()) /
                strategies_[0].factor;
    }
    std::set<data::Token> all;
    for (NodeInfo& node : nodes_) {
      if (tokens.contains(node.id)) node.tokens = tokens.at(node.id);
      EXPECT_TRUE(std::is_sorted(node.tokens.begin(), node.tokens.end()));
      all.insert(node.tokens.begin(), node.tokens.end());
    }
    EXPECT_EQ(all.size(), nodes_.size() * kTokensPerNode);
  }

  const int datacenters_;
  const int racks_;
  base::RandomStream random_;
  std::vector<std::string> names_;
  std::vector<ReplicationStrategy> strategies_;
  data::Schema::Ptr schema_;
  std::vector<NodeInfo> nodes_;
  double moved_ = 0;
};

TEST(TokenBalance, SharesDifferByATenthAtMostFromThreeNodesToAHundredAndBack) {
  struct Case {
    const char* name;
    std::vector<Options> keyspaces;
    int datacenters = 1;
    int racks = 1;
    size_t nodes_max = 100;
  };
  const Case cases[] = {
      {"three copies", {Simply(3)}},
      {"three copies, two and one", {Simply(3), Simply(2), Simply(1)}, 1, 1, 30},
      {"three racks", {InEach(1, 3)}, 1, 3},
      {"five racks", {InEach(1, 3)}, 1, 5},
      {"three datacenters", {InEach(3, 3), InEach(3, 2)}, 3, 1, 36},
      {"two datacenters of two racks", {InEach(2, 3)}, 2, 2, 40},
  };
  for (const Case& each : cases) {
    TendedRing ring(each.keyspaces, each.datacenters, each.racks, /*seed=*/7);
    double worst = 0;
    const auto look = [&] {
      const double spread = ring.Spread();
      EXPECT_LE(spread, 0.10) << each.name << ", " << ring.size() << " nodes";
      worst = std::max(worst, spread);
    };
    for (; ring.size() < each.nodes_max; look()) ring.Grow();
    const auto most = static_cast<double>(ring.size());
    const double growing = ring.moved();
    for (; ring.size() > std::max<size_t>(3, each.datacenters * each.racks); look()) ring.Shrink();
    const double shrinking = ring.moved() - growing;
    std::printf("%-30s spread %.3f at most; shifted of a node's share: %.2f a join, %.2f a leave\n",
                each.name, worst, growing / most, shrinking / most);
    EXPECT_LT(growing / most, 1) << each.name;
    EXPECT_LT(shrinking / most, 1) << each.name;
  }
}

std::vector<NodeInfo> RandomRing(const std::vector<std::string>& racks) {
  base::RandomStream random(3);
  std::vector<NodeInfo> nodes;
  for (const std::string& rack : racks) {
    NodeInfo& node = nodes.emplace_back(
        NodeInfo{.id = NodeId::Random(random), .datacenter = "dc0", .rack = rack});
    for (size_t i = 0; i < kTokensPerNode; ++i)
      node.tokens.push_back(static_cast<data::Token>(random.Next()));
    std::sort(node.tokens.begin(), node.tokens.end());
  }
  return nodes;
}

std::vector<NodeInfo> With(std::vector<NodeInfo> nodes, const TokensByNode& tokens) {
  for (NodeInfo& node : nodes)
    if (tokens.contains(node.id)) node.tokens = tokens.at(node.id);
  return nodes;
}

TEST(TokenBalance, RandomTokensAreEvenedOutOnce) {
  const std::vector strategies = {*ReplicationStrategy::Parse(Simply(3))};
  const std::vector<NodeInfo> nodes = RandomRing(std::vector<std::string>(40, "r"));
  EXPECT_GT(SpreadOf(nodes, strategies), 0.5);
  const std::vector<NodeInfo> even = With(nodes, EvenOut(nodes, strategies));
  EXPECT_LE(SpreadOf(even, strategies), kSpreadGoal);
  EXPECT_TRUE(EvenOut(even, strategies).empty());
}

// The one node of a rack has a copy of everything, wherever its tokens are.
TEST(TokenBalance, RacksOfDifferentSizesAreEvenedOutEachByItself) {
  const std::vector strategies = {*ReplicationStrategy::Parse(InEach(1, 3))};
  const std::vector<NodeInfo> nodes = RandomRing({"a", "b", "b", "c", "c", "c", "c"});
  const TokensByNode tokens = EvenOut(nodes, strategies);
  EXPECT_FALSE(tokens.contains(nodes[0].id));
  EXPECT_LE(SpreadOf(With(nodes, tokens), strategies), kSpreadGoal);
}

TEST(TokenBalance, NothingMovesWhereNothingIsOwnedOrAllIs) {
  const std::vector<NodeInfo> nodes = RandomRing({"a", "a", "a"});
  EXPECT_TRUE(EvenOut(nodes, {}).empty());
  EXPECT_TRUE(EvenOut({}, {*ReplicationStrategy::Parse(Simply(3))}).empty());
  EXPECT_TRUE(EvenOut(nodes, {*ReplicationStrategy::Parse(Simply(3))}).empty());
  const Options elsewhere = {{"class", "NetworkTopologyStrategy"}, {"far", "2"}};
  EXPECT_EQ(SpreadOf(nodes, {*ReplicationStrategy::Parse(elsewhere)}), 0);
}

}  // namespace
}  // namespace tholos::ring
