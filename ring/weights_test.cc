#include "ring/weights.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/token_allocator.h"
#include "ring/token_balance.h"

namespace tholos::ring {
namespace {

using ::testing::DoubleNear;
using ::testing::Pointwise;

ReplicationStrategy InOneDatacenter(uint32_t factor) {
  return {ReplicationStrategy::Kind::kNetworkTopology, factor, {{"dc", factor}}};
}

// Keyspace k has three replicas.
struct WeightedRing {
  explicit WeightedRing(uint64_t seed) : random(seed) {}

  void Join(double weight, const std::string& rack = "r") {
    NodeInfo node{.id = NodeId::Random(random), .datacenter = "dc", .rack = rack};
    const std::vector<NodeInfo> rivals = RivalsOf(node, nodes);
    node.tokens =
        AllocateTokens(rivals, TokenCountFor(weight, rivals, weights), random, weights, weight);
    weights[node.id] = weight;
    nodes.push_back(std::move(node));
  }
  void Rebalance() {
    const TokensByNode tokens = EvenOut(nodes, {InOneDatacenter(3)}, weights);
    for (NodeInfo& node : nodes)
      if (tokens.contains(node.id)) node.tokens = tokens.at(node.id);
  }
  // As requests find them.
  std::vector<double> Shares() const {
    const data::KeyspaceSchema keyspace{
        .name = "k", .replication = {{"class", "NetworkTopologyStrategy"}, {"dc", "3"}}};
    const ClusterState::Ptr state = ClusterState::Make(
        1, nodes, std::make_shared<const data::Schema>(*data::Schema().WithKeyspace(keyspace, 1)));
    std::vector<double> shares(nodes.size());
    for (size_t i = 0; i < nodes.size(); ++i) shares[i] = *state->Ownership("k", nodes[i].id);
    return shares;
  }
  void ExpectShares(const std::vector<double>& wanted, double tolerance) const {
    const std::vector<double> shares = Shares();
    for (size_t i = 0; i < shares.size(); ++i)
      EXPECT_NEAR(shares[i] / wanted[i], 1, tolerance) << i;
  }

  base::RandomStream random;
  std::vector<NodeInfo> nodes;
  Weights weights;
};

TEST(Weights, GiveNoNodeMoreThanOneCopy) {
  EXPECT_THAT(FairShares({1, 1, 2, 2}, 1.5), Pointwise(DoubleNear(1e-9), {0.25, 0.25, 0.5, 0.5}));
  EXPECT_THAT(FairShares({1, 9, 1, 2}, 3), Pointwise(DoubleNear(1e-9), {0.5, 1.0, 0.5, 1.0}));
  EXPECT_THAT(FairShares({1, 5}, 3), Pointwise(DoubleNear(1e-9), {1.0, 1.0}));
}

TEST(Weights, AreFollowedByJoinsAndKeptByRebalancing) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    WeightedRing ring(seed);
    for (const double weight : {1, 1, 1, 2, 2, 2}) ring.Join(weight);
    const std::vector<double> thirds = {1 / 3.0, 1 / 3.0, 1 / 3.0, 2 / 3.0, 2 / 3.0, 2 / 3.0};
    ring.ExpectShares(thirds, 0.15);
    ring.Rebalance();
    ring.ExpectShares(thirds, 0.05);
    ring.Join(1);
    ring.nodes.erase(ring.nodes.begin() + 3);
    ring.Rebalance();
    ring.ExpectShares({0.375, 0.375, 0.375, 0.75, 0.75, 0.375}, 0.08);
  }
}

TEST(Weights, ThatDifferMuchChangeTheNumbersOfTokens) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    WeightedRing ring(seed);
    for (int n = 0; n < 8; ++n) ring.Join(1);
    for (int n = 4; n < 8; ++n) ring.weights[ring.nodes[n].id] = 9;
    ring.Rebalance();
    ring.ExpectShares({0.075, 0.075, 0.075, 0.075, 0.675, 0.675, 0.675, 0.675}, 0.1);
    EXPECT_GT(ring.nodes[7].tokens.size(), 4 * ring.nodes[0].tokens.size());
  }
}

TEST(Weights, FollowFromAShareThatWasSetByHand) {
  WeightedRing ring(1);
  for (int n = 0; n < 3; ++n) ring.Join(1);
  const NodeId small = ring.nodes[0].id;
  EXPECT_FALSE(WeightOfShare(small, ring.nodes, {InOneDatacenter(3)}, {}).has_value());
  for (int n = 0; n < 3; ++n) ring.Join(1);
  ring.nodes[0].tokens.resize(4);
  const double share = ring.Shares()[0];
  ring.weights[small] = WeightOfShare(small, ring.nodes, {InOneDatacenter(3)}, {}).value_or(1);
  ring.Rebalance();
  EXPECT_NEAR(ring.Shares()[0] / share, 1, 0.1);
}

TEST(Weights, CannotRelieveTheFirstNodeOfASecondRack) {
  WeightedRing ring(1);
  for (int n = 0; n < 5; ++n) ring.Join(1);
  const auto find = [&ring](uint32_t factor) {
    return FindSmallRack(ring.nodes, ring.weights, InOneDatacenter(factor)).value_or(SmallRack());
  };
  EXPECT_EQ(find(3).rack, "");
  ring.Join(1, "second");
  EXPECT_NEAR(ring.Shares()[5], 1, 1e-6);
  EXPECT_EQ(find(3).rack, "second");
  EXPECT_EQ(find(3).owned, 1);
  EXPECT_NEAR(find(3).fair, 0.5, 1e-9);
  EXPECT_EQ(find(1).rack, "");
  ring.weights[ring.nodes[5].id] = 2.5;
  EXPECT_EQ(find(3).rack, "");
}

}  // namespace
}  // namespace tholos::ring
