#include "cluster/metadata.h"
#include "cluster/testing_turns.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "ring/features.h"
#include "ring/transfers.h"

namespace tholos::cluster {
namespace {

using ring::NodeStatus;
using testing::HasSubstr;
using turns::Id, turns::MemberAt, turns::TokensOf, turns::Turns;

TEST(MetadataTurns, ThreeNodesJoinInOneChange) {
  Turns ring(3);
  const auto before = ring->State()->Ranges("ks");
  for (const uint8_t number : {4, 5, 6}) ring.Joins(number);
  EXPECT_EQ(ring.States(), "1 2 3 4?+ 5?+ 6?+ ");
  EXPECT_FALSE(ring->ring_change.has_value());
  EXPECT_EQ(ring->State()->Ranges("ks")->size(), before->size()) << "they have no part in the ring";
  ASSERT_TRUE(ring.LetGo({4, 5, 6}).ok());
  EXPECT_EQ(ring.States(), "1 2 3 4+ 5+ 6+ ");
  EXPECT_EQ(ring->ring_change->what, "nodes n4:7000, n5:7000, n6:7000 join");
  ring.Finish();
  EXPECT_EQ(ring.States(), "1 2 3 4 5 6 ");
}

TEST(MetadataTurns, WhoComesMeanwhileWaitsForTheNextChange) {
  Turns ring(3);
  ring.Joins(4);
  ASSERT_TRUE(ring.LetGo({4}).ok());
  ring.Joins(5);
  ring.Leaves(1);
  EXPECT_TRUE(absl::IsAborted(ring.LetGo({5})));
  ring.Finish();
  EXPECT_EQ(ring.States(), "1? 2 3 4 5?+ ");
  ASSERT_TRUE(ring.LetGo({1, 5}).ok());
  EXPECT_EQ(ring->ring_change->what, "node n5:7000 joins; node n1:7000 leaves");
  ring.Finish();
  EXPECT_EQ(ring.States(), "2 3 4 5 ");
}

TEST(MetadataTurns, NodesJoinWhileAKeyspaceThatTheyHaveNoPartInMoves) {
  Turns ring(3);
  ring.AddFarDatacenter();
  ASSERT_TRUE(ring.AlterFar(2).ok());
  const uint64_t began = ring->ring_change->began;
  ring.Joins(4);
  ring.Joins(23, std::nullopt, "far");
  EXPECT_TRUE(absl::IsAborted(ring.LetGo({23}))) << "it would get some of what moves";
  ASSERT_TRUE(ring.LetGo({4}).ok());
  EXPECT_EQ(ring->ring_change->began, began);
  EXPECT_EQ(ring->ring_change->what, "node n4:7000 joins; keyspace far gets another replication");
  EXPECT_TRUE(absl::IsAborted(ring.LetGo({23}))) << "one change of nodes at a time";
  ring.Finish();
  EXPECT_EQ(ring.States(), "1 2 3 4 21 22 23?+ ");
  EXPECT_EQ(*ring->State()->ReplicationFactor("far"), 2);
}

TEST(MetadataTurns, AKeyspaceChangesWhileNodesJoinThatHaveNoPartInIt) {
  Turns ring(3);
  ring.AddFarDatacenter();
  ring.Joins(4);
  ASSERT_TRUE(ring.LetGo({4}).ok());
  ASSERT_TRUE(ring.AlterFar(2).ok());
  EXPECT_EQ(ring->ring_change->what, "node n4:7000 joins; keyspace far gets another replication");
  ring.Finish();
  EXPECT_EQ(ring.States(), "1 2 3 4 21 22 ");
}

TEST(MetadataTurns, TwoDeadNodesAreReplacedTogether) {
  Turns ring(4);
  ring.Joins(5, Id(1));
  ring.Joins(6, Id(2));
  const absl::Status twice =
      ring.Put(Join{.member = MemberAt(7), .members_epoch = 0, .replaces = Id(2), .in_turn = true});
  EXPECT_TRUE(absl::IsAborted(twice)) << twice;
  ASSERT_TRUE(ring.LetGo({5, 6}).ok());
  EXPECT_EQ(ring->members.at(Id(6)).node.tokens, TokensOf(2));
  EXPECT_TRUE(ring->ring_change->dead);
  ring.Finish();
  EXPECT_EQ(ring.States(), "3 4 5 6 ");
}

TEST(MetadataTurns, WhoIsDeadDoesNotGoWithThoseThatAreWaitedFor) {
  Turns ring(5);
  ring.Leaves(1, /*dead=*/true);
  ring.Leaves(2);
  EXPECT_TRUE(absl::IsFailedPrecondition(ring.LetGo({1, 2})));
  EXPECT_TRUE(absl::IsFailedPrecondition(ring.LetGo({})));
  EXPECT_TRUE(absl::IsFailedPrecondition(ring.LetGo({3})));
  EXPECT_TRUE(ring.LetGo({1}).ok());
  EXPECT_EQ(ring.States(), "1- 2? 3 4 5 ");
}

TEST(MetadataTurns, NotMoreLeaveThanCopiesAllow) {
  Turns ring(4);
  ring.Leaves(1);
  ring.Leaves(2);
  const absl::Status third = ring.Put(Leave{.node = Id(3), .in_turn = true});
  EXPECT_THAT(std::string(third.message()), HasSubstr("fewer nodes than keyspace ks has"));
  EXPECT_THAT(std::string(ring.Put(Leave{.node = Id(1), .in_turn = true}).message()),
              HasSubstr("is already leaving"));
}

TEST(MetadataTurns, ANodeIsWithdrawnAndTheOthersGoOn) {
  Turns ring(3);
  for (const uint8_t number : {4, 5, 6}) ring.Joins(number);
  ASSERT_TRUE(ring.LetGo({4, 5, 6}).ok());
  const uint64_t began = ring->ring_change->began, plan = ring->ring_change->plan;
  ASSERT_TRUE(ring.Put(Received{plan, Id(4)}).ok());
  ASSERT_TRUE(ring.Withdraws(5).ok());
  EXPECT_EQ(ring.States(), "1 2 3 4+ 6+ ");
  EXPECT_EQ(ring->ring_change->began, began) << "what has come is kept";
  EXPECT_TRUE(ring->ring_change->received.empty()) << "node 4 gets what 5 does not";
  EXPECT_TRUE(absl::IsFailedPrecondition(ring.Put(Received{plan, Id(4)})))
      << "by the plan of before";
  ASSERT_TRUE(ring.Withdraws(6, /*returns=*/true).ok());
  EXPECT_EQ(ring.States(), "1 2 3 4+ 6?+ ");
  EXPECT_TRUE(ring->members.at(Id(6)).node.tokens.empty());
  ring.Finish();
  EXPECT_EQ(ring.States(), "1 2 3 4 6?+ ");
  ASSERT_TRUE(ring.Withdraws(6).ok());
  EXPECT_EQ(ring.States(), "1 2 3 4 ");
}

TEST(MetadataTurns, TheLastOneThatIsWithdrawnEndsTheChange) {
  Turns ring(3);
  ring.Joins(4);
  ASSERT_TRUE(ring.LetGo({4}).ok());
  ASSERT_TRUE(ring.Withdraws(4).ok());
  EXPECT_FALSE(ring->ring_change.has_value());
  EXPECT_EQ(ring.States(), "1 2 3 ");
  ring.Leaves(1);
  ASSERT_TRUE(ring.LetGo({1}).ok());
  ASSERT_TRUE(ring.Withdraws(1).ok());
  EXPECT_FALSE(ring->ring_change.has_value());
  EXPECT_EQ(ring.States(), "1 2 3 ");
}

TEST(MetadataTurns, WhatWasLostIsNotGivenAgain) {
  Turns ring(6);
  ring.Leaves(1);
  ring.Joins(7);
  ring.Joins(8);
  ASSERT_TRUE(ring.LetGo({1, 7, 8}).ok());
  ASSERT_TRUE(ring.Withdraws(1).ok());
  EXPECT_THAT(std::string(ring.Withdraws(7).message()), HasSubstr("cancel the whole change"));
  ASSERT_TRUE(ring.Put(CancelRingChange{ring->ring_change->plan}).ok());
  EXPECT_EQ(ring.States(), "1 2 3 4 5 6 ");
}

TEST(MetadataTurns, AllWhoWaitAreCancelledTogether) {
  Turns ring(3);
  ring.Joins(4);
  ring.Leaves(1);
  EXPECT_TRUE(absl::IsFailedPrecondition(ring.Put(CancelRingChange{1})));
  ASSERT_TRUE(ring.Put(CancelRingChange{ring->members_epoch}).ok());
  EXPECT_EQ(ring.States(), "1 2 3 ");
  EXPECT_TRUE(absl::IsFailedPrecondition(ring.Put(CancelRingChange{ring->members_epoch})));
}

TEST(MetadataTurns, WhileNodesOfAnOlderReleaseAreInItThereAreNoTurns) {
  Member old = MemberAt(1);
  old.format_level = feature::kRingChanges.level;
  const Metadata now =
      *Apply(Metadata(), 1, Found{"test", {old, MemberAt(2)}, data::Schema()}).next;
  EXPECT_FALSE(now.HasTurns());
  for (const Change& change : {Change(Join{.member = MemberAt(3), .in_turn = true}),
                               Change(Leave{.node = Id(2), .in_turn = true})}) {
    EXPECT_THAT(std::string(Apply(now, 2, change).verdict.message()),
                HasSubstr("an older release"));
  }
}

}  // namespace
}  // namespace tholos::cluster
