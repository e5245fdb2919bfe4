#include "replica/holding.h"

#include <gtest/gtest.h>

namespace tholos::replica {
namespace {

using data::kMinToken;
using data::TokenRange;

ring::NodeId Node(uint8_t number) {
  ring::NodeId id;
  id.bytes[15] = number;
  return id;
}

// Nodes 1, 2, 3 with the tokens 100, 200, 300, two copies; 4 joins with 250, or 3 leaves.
ring::ClusterState::Ptr State(bool joining, bool leaving) {
  std::vector<ring::NodeInfo> nodes;
  for (uint8_t i = 1; i <= 3; ++i) nodes.push_back({.id = Node(i), .tokens = {100 * i}});
  if (leaving) nodes[2].status = ring::NodeStatus::kLeaving;
  if (joining)
    nodes.push_back({.id = Node(4), .status = ring::NodeStatus::kJoining, .tokens = {250}});
  const auto schema = data::Schema().WithKeyspace(
      {.name = "ks", .replication = {{"class", "SimpleStrategy"}, {"replication_factor", "2"}}}, 1);
  return ring::ClusterState::Make(1, std::move(nodes),
                                  std::make_shared<const data::Schema>(*schema));
}

TEST(HoldsTest, TellsWhoHasTheDataAndWhoWillHaveIt) {
  const auto quiet = State(false, false), joining = State(true, false),
             leaving = State(false, true);
  const struct {
    const ring::ClusterState::Ptr& state;
    uint8_t node;
    TokenRange range;
    bool read;
    bool write;
  } cases[] = {
      {quiet, 1, RangeOf(50), true, true},
      {quiet, 2, RangeOf(50), true, true},
      {quiet, 3, RangeOf(50), false, false},
      {quiet, 1, RangeOf(100), true, true},
      {quiet, 1, RangeOf(101), false, false},
      {quiet, 1, RangeOf(301), true, true},            // around the end
      {quiet, 1, RangeOf(kMinToken + 1), true, true},  // the first there is
      {quiet, 9, RangeOf(50), false, false},
      // Ranges are held as a whole.
      {quiet, 2, {0, 100}, true, true},
      {quiet, 2, {0, 200}, true, true},
      {quiet, 2, {0, 201}, false, false},
      {quiet, 2, {150, kMinToken}, false, false},
      {quiet, 1, {250, kMinToken}, true, true},
      {quiet, 1, {200, kMinToken}, true, true},
      {quiet, 1, {199, kMinToken}, false, false},
      {quiet, 1, {}, false, false},
      // 4 will have (100, 250].
      {joining, 4, RangeOf(220), false, true},
      {joining, 4, RangeOf(150), false, true},
      {joining, 4, RangeOf(260), false, false},
      {joining, 4, {100, 250}, false, true},
      {joining, 4, {100, 251}, false, false},
      {joining, 3, RangeOf(150), true, true},  // until it has
      // 3 keeps what it has until it is gone; 1 and 2 will have it.
      {leaving, 3, RangeOf(250), true, true},
      {leaving, 2, RangeOf(250), false, true},
  };
  for (const auto& c : cases) {
    SCOPED_TRACE(testing::Message() << "node " << int{c.node} << " (" << c.range.start << ", "
                                    << c.range.end << "] " << (&c - cases));
    EXPECT_EQ(Holds(*c.state, Node(c.node), "ks", c.range, Use::kRead), c.read);
    EXPECT_EQ(Holds(*c.state, Node(c.node), "ks", c.range, Use::kWrite), c.write);
  }
  EXPECT_TRUE(Holds(*quiet, Node(9), "system_local", RangeOf(5), Use::kRead));
}

TEST(HoldsTest, AReplacementAtTheSameAddressDisplacesTheDeadNode) {
  const auto state = [](const char* joining_host) {
    std::vector<ring::NodeInfo> nodes = {
        {.id = Node(1), .internode = {"10.0.0.1", 7000}, .tokens = {100}},
        {.id = Node(2), .internode = {"10.0.0.2", 7000}, .tokens = {200}},
        {.id = Node(3), .internode = {joining_host, 7000}, .status = ring::NodeStatus::kJoining}};
    return ring::ClusterState::Make(1, std::move(nodes), std::make_shared<const data::Schema>());
  };
  const auto same = state("10.0.0.2"), other = state("10.0.0.3");
  EXPECT_EQ(DisplacedNodes(*same), std::vector{Node(2)});
  EXPECT_TRUE(MayStandIn(*same, Node(3)));
  EXPECT_FALSE(MayStandIn(*same, Node(1)));
  EXPECT_TRUE(DisplacedNodes(*other).empty());
  EXPECT_FALSE(MayStandIn(*other, Node(3)));
  EXPECT_TRUE(MayStandIn(*other, Node(4))) << "it has not joined yet";
}

}  // namespace
}  // namespace tholos::replica
