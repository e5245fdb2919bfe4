#include "cluster/metadata.h"
#include "cluster/ring_plan.h"
#include "cluster/testing_turns.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "ring/features.h"

namespace tholos::cluster {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using turns::Id, turns::MemberAt, turns::TokensOf, turns::Turns;

Move MoveOf(const Turns& ring, uint8_t node, std::vector<data::Token> tokens) {
  return {ring->members_epoch, {{Id(node), std::move(tokens)}}};
}

std::string WhyNot(Turns& ring, const Change& change) {
  return std::string(ring.Put(change).message());
}

TEST(MetadataMoves, ANodeHasItsNewTokensWhenAllHaveTheirData) {
  Turns ring(4);
  ASSERT_TRUE(ring.Put(MoveOf(ring, 1, {375, 325})).ok());
  EXPECT_EQ(ring->ring_change->what, "node n1:7000 moves to other tokens");
  // It takes (300, 375] from node 4, or is second to node 3; node 3 gets what it had.
  EXPECT_THAT(ring::Receivers(*ring->State()), ElementsAre(Id(1), Id(2), Id(3)));
  EXPECT_THAT(*ring->State()->ReplicasOf("ks", 360), ElementsAre(Id(4), Id(1)));
  ring.AllReceive();
  EXPECT_THAT(*ring->State()->ReplicasOf("ks", 360), ElementsAre(Id(1), Id(4)));
  EXPECT_EQ(ring->members.at(Id(1)).node.tokens, TokensOf(1));
  ASSERT_TRUE(ring.Put(Settle{ring->ring_change->plan}).ok());
  EXPECT_THAT(ring->members.at(Id(1)).node.tokens, ElementsAre(325, 375));
  EXPECT_THAT(ring->cancelled, IsEmpty());

  EXPECT_TRUE(ring->tokens_pinned);
  ring.Leaves(4);
  ASSERT_TRUE(ring.LetGo({4}).ok());
  EXPECT_FALSE(ring->tokens_pinned);
}

TEST(MetadataMoves, WhichTokensAreRefused) {
  Turns ring(4);
  EXPECT_EQ(WhyNot(ring, MoveOf(ring, 1, {200})), "token 200 belongs to node n2:7000");
  EXPECT_EQ(WhyNot(ring, MoveOf(ring, 1, {7, 7})), "token 7 is given twice");
  EXPECT_THAT(WhyNot(ring, MoveOf(ring, 1, {data::kMinToken})), HasSubstr("is not a token"));
  EXPECT_THAT(WhyNot(ring, MoveOf(ring, 1, {})), HasSubstr("needs 1 to 1024 tokens"));
  EXPECT_THAT(WhyNot(ring, MoveOf(ring, 9, {7})), HasSubstr("is not a member"));
  const Move late = MoveOf(ring, 1, {7});
  ring.Leaves(2);
  EXPECT_THAT(WhyNot(ring, late), HasSubstr("the ring has changed since"));
  EXPECT_THAT(WhyNot(ring, MoveOf(ring, 2, {7})), HasSubstr("is already leaving"));
  ASSERT_TRUE(ring.LetGo({2}).ok());
  EXPECT_THAT(WhyNot(ring, MoveOf(ring, 1, {7})), HasSubstr("another change of the ring"));
}

TEST(MetadataMoves, NeitherWhileAProgramDoesNotKnowThem) {
  Member old = MemberAt(1);
  old.format_level = feature::kSideBySide.level;
  const Metadata::Ptr now = Apply(Metadata(), 1, Found{"test", {old, MemberAt(2)}, {}}).next;
  for (const Change& change : {Change(Move{1, {{Id(2), {7}}}}), Change(Rebuild{Id(2)})})
    EXPECT_THAT(std::string(Apply(*now, 2, change).verdict.message()), HasSubstr("older release"));
}

TEST(MetadataMoves, AMoveThatIsCancelledLeavesTheTokensAndIsNotBegunAgainUnasked) {
  Turns ring(4);
  Move even{ring->members_epoch, {{Id(1), {325}}, {Id(2), {425}}}, /*evens_out=*/true};
  ASSERT_TRUE(ring.Put(even).ok());
  EXPECT_FALSE(ring->tokens_pinned);
  EXPECT_THAT(std::string(ring.Withdraws(1).message()), HasSubstr("cancel the whole change"));
  ring.Joins(5);
  EXPECT_FALSE(ring.LetGo({5}).ok());
  ASSERT_TRUE(ring.Put(CancelRingChange{ring->ring_change->plan}).ok());
  EXPECT_EQ(ring->members.at(Id(1)).node.tokens, TokensOf(1));
  EXPECT_THAT(ring->cancelled, ElementsAre(Id(1), Id(2)));
  EXPECT_TRUE(ring->tokens_pinned);

  ASSERT_TRUE(ring.Put(MoveOf(ring, 1, {325})).ok());
  EXPECT_THAT(ring->cancelled, ElementsAre(Id(2)));
  ASSERT_TRUE(ring.Withdraws(1).ok());
  EXPECT_FALSE(ring->ring_change.has_value());
  EXPECT_EQ(ring->members.at(Id(1)).node.tokens, TokensOf(1));
}

TEST(MetadataMoves, ANodeMovesBesideAKeyspaceThatItHasNoPartIn) {
  Turns ring(4);
  ring.AddFarDatacenter();
  ASSERT_TRUE(ring.AlterFar(2).ok());
  ASSERT_TRUE(ring.Put(MoveOf(ring, 1, {325, 375})).ok());
  EXPECT_EQ(ring->ring_change->what,
            "node n1:7000 moves to other tokens; keyspace far gets another replication");
  ring.Finish();
  EXPECT_THAT(ring->members.at(Id(1)).node.tokens, ElementsAre(325, 375));
}

TEST(MetadataMoves, NodesAreRebuiltSideBySide) {
  Turns ring(4);
  const auto ranges = ring->State()->Ranges("ks");
  ASSERT_TRUE(ring.Put(Rebuild{Id(1), {.datacenter = "dc1"}}).ok());
  for (const uint8_t node : {2, 3}) ASSERT_TRUE(ring.Put(Rebuild{Id(node)}).ok());
  EXPECT_EQ(ring->ring_change->what,
            "nodes n2:7000, n3:7000 are rebuilt; node n1:7000 is rebuilt from dc1");
  EXPECT_EQ(*ring->State()->Ranges("ks"), *ranges) << "requests go where they went";
  EXPECT_TRUE(absl::IsAborted(ring.Put(Rebuild{Id(2)})));
  ASSERT_TRUE(ring.Put(Received{ring->ring_change->plan, Id(1)}).ok());
  EXPECT_THAT(std::string(ring.Withdraws(1).message()), HasSubstr("too late"));
  ASSERT_TRUE(ring.Withdraws(2).ok());
  ASSERT_TRUE(ring.Put(Received{ring->ring_change->plan, Id(3)}).ok());
  EXPECT_FALSE(ring->ring_change.has_value());
  EXPECT_THAT(ring->cancelled, ElementsAre(Id(2)));
}

TEST(MetadataMoves, ARebuildNeedsSources) {
  Turns ring(4);
  ring.AddFarDatacenter();
  EXPECT_EQ(WhyNot(ring, Rebuild{Id(1), {.datacenter = "x"}}), "there is no datacenter x");
  EXPECT_EQ(WhyNot(ring, Rebuild{Id(1), {.keyspace = "x"}}), "there is no keyspace x");
  EXPECT_THAT(WhyNot(ring, Rebuild{Id(21), {.keyspace = "far"}}), HasSubstr("no other node has"));
  ASSERT_TRUE(ring.AlterFar(2).ok());
  ring.Finish();
  EXPECT_THAT(WhyNot(ring, Rebuild{Id(21), {.datacenter = "dc1"}}),
              HasSubstr("datacenter dc1 has no replica of keyspace far"));
  EXPECT_FALSE(ring->ring_change.has_value());
  EXPECT_TRUE(ring.Put(Rebuild{Id(21), {.datacenter = "dc1", .keyspace = "ks"}}).ok());
}

TEST(RingPlan, NamesEverySourceOfWhatADeadNodeHad) {
  Turns ring(4);
  const auto plan = PlanRingChange(*ring.now(), Leave{.node = Id(2), .dead = true});
  ASSERT_TRUE(plan.ok()) << plan.status();
  ASSERT_FALSE(plan->moves.empty());
  double share = 0;
  for (const PlannedMove& move : plan->moves) {
    EXPECT_THAT(move.from, testing::AnyOf(Id(1), Id(3)));
    share += move.share;
  }
  EXPECT_NEAR(share, *ring->State()->Ownership("ks", Id(2)), 1e-9);
}

}  // namespace
}  // namespace tholos::cluster
