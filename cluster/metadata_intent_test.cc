// Stored settings, weights, outcomes, and the entries that restore redundancy.
#include "cluster/redundancy.h"
#include "cluster/testing_turns.h"
#include "gmock/gmock.h"
#include "ring/features.h"

namespace tholos::cluster::turns {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::vector<std::string> OutcomesOf(const Turns& ring) {
  std::vector<std::string> lines;
  for (const RingOutcome& outcome : ring->outcomes) {
    const char* kind = outcome.kind == RingOutcome::Kind::kDone        ? "done: "
                       : outcome.kind == RingOutcome::Kind::kCancelled ? "cancelled: "
                                                                       : "postponed: ";
    lines.push_back(kind + outcome.what);
  }
  EXPECT_EQ(Metadata::Decode(ring->Encode())->outcomes, ring->outcomes);
  return lines;
}

RingChange RunningChange(const Turns& ring) { return ring->ring_change.value_or(RingChange()); }

absl::Status Replicate(Turns& ring, const std::map<std::string, std::string>& replication) {
  const data::Schema next =
      *ring->schema->WithAlteredKeyspace({.name = "ks", .replication = replication}, 9);
  return ring.Put(ChangeSchema{next.ChangesSince(*ring->schema), ring->schema_epoch});
}

absl::Status ReplicateSimply(Turns& ring, int factor) {
  return Replicate(ring,
                   {{"class", "SimpleStrategy"}, {"replication_factor", std::to_string(factor)}});
}

Turns WithThreeReplicas(uint8_t nodes) {
  Turns ring(nodes);
  EXPECT_TRUE(ReplicateSimply(ring, 3).ok());
  ring.Finish();
  return ring;
}

TEST(StoredSettings, AreKeptWithTheirResetsAndARepeatedEntryUndoesNothing) {
  Turns ring(3);
  const StoreSettings first{0, {{"a", "1"}, {"b", "2"}}};
  ASSERT_TRUE(ring.Put(first).ok());
  const uint64_t epoch = ring->epoch;
  ASSERT_TRUE(ring.Put(StoreSettings{epoch, {{"a", std::nullopt}}}).ok());
  EXPECT_TRUE(absl::IsAborted(ring.Put(first)));
  const StoredSettings expected = {{"a", {std::nullopt, epoch + 1}}, {"b", {"2", epoch}}};
  EXPECT_EQ(Metadata::Decode(ring->Encode())->settings, expected);
}

TEST(Intent, IsNeitherTakenNorWrittenBeforeItsLevel) {
  Member member = MemberAt(1);
  member.format_level = feature::kIntent.level - 1;
  const Metadata::Ptr old = Apply(Metadata(), 1, Found{"test", {member}, {}}).next;
  for (const Change& change : std::vector<Change>{
           StoreSettings{0, {{"a", "1"}}}, SetWeight{1, Id(1), 2000}, GiveWay{},
           RemoveUnattended{1, Id(1)}, Move{1, {{Id(1), {7}}}, false, {{Id(1), 500}}}})
    EXPECT_THAT(Apply(*old, 2, change).verdict.message(), HasSubstr("release 0.6"));
  const Metadata::Ptr moved = Apply(*old, 2, Move{1, {{Id(1), {7}}}}).next;
  ASSERT_EQ(moved->outcomes.size(), 1);
  Metadata without = *moved;
  without.outcomes.clear();
  EXPECT_EQ(moved->Encode(), without.Encode());
}

TEST(NodeWeights, FollowTheLastOfSettingAndCommand) {
  Turns ring(3);
  const auto weight = [&ring](uint8_t node) {
    return ring::WeightOf(Metadata::Decode(ring->Encode())->Weights(), Id(node));
  };
  const SetWeight setting{.node = Id(1), .thousandths = 2000, .is_configured = true};
  ASSERT_TRUE(ring.Put(setting).ok());
  EXPECT_EQ(weight(1), 2);
  const SetWeight command{ring->members_epoch, Id(1), 500};
  ASSERT_TRUE(ring.Put(command).ok() && ring.Put(setting).ok());
  EXPECT_EQ(weight(1), 0.5);
  ASSERT_TRUE(ring.Put(SetWeight{.node = Id(1), .thousandths = 3000, .is_configured = true}).ok());
  EXPECT_TRUE(absl::IsAborted(ring.Put(command)));
  EXPECT_FALSE(ring.Put(SetWeight{ring->members_epoch, Id(1), 0}).ok());
  ring.Joins(4, Id(1));
  ASSERT_TRUE(ring.LetGo({4}).ok());
  ring.Finish();
  EXPECT_EQ(weight(4), 3);
  EXPECT_FALSE(ring->weights.contains(Id(1)));
}

TEST(NodeWeights, ComeWithAMoveOnlyIfItEnds) {
  Turns ring(3);
  const auto move = [&ring] {
    return ring.Put(Move{ring->members_epoch, {{Id(1), {225}}}, false, {{Id(1), 400}}});
  };
  ASSERT_TRUE(move().ok() && ring.Put(CancelRingChange{RunningChange(ring).plan}).ok());
  EXPECT_THAT(ring->weights, IsEmpty());
  ASSERT_TRUE(move().ok());
  ring.Finish();
  EXPECT_EQ(ring->weights.at(Id(1)).thousandths, 400);
  EXPECT_THAT(OutcomesOf(ring), ElementsAre("cancelled: node n1:7000 moves to other tokens",
                                            "done: node n1:7000 moves to other tokens"));
}

TEST(RingOutcomes, NameEachPartThatDoesNotEnd) {
  Turns ring(4);
  ring.Leaves(1);
  ASSERT_TRUE(ring.Withdraws(1).ok());
  ASSERT_TRUE(ReplicateSimply(ring, 3).ok() &&
              ring.Put(CancelRingChange{RunningChange(ring).plan}).ok());
  for (const uint8_t node : {5, 6, 7}) ring.Joins(node);
  ASSERT_TRUE(ring.LetGo({5, 6, 7}).ok());
  const uint64_t id = RunningChange(ring).id();
  ASSERT_TRUE(ring.Withdraws(6).ok() && ring.Withdraws(7, /*returns=*/true).ok());
  ring.Finish();
  ASSERT_TRUE(ring.LetGo({7}).ok() && ring.Withdraws(7).ok());
  EXPECT_THAT(OutcomesOf(ring),
              ElementsAre("cancelled: node n1:7000 leaves",
                          "cancelled: keyspace ks gets another replication",
                          "cancelled: node n6:7000 joins", "postponed: node n7:7000 joins",
                          "done: node n5:7000 joins", "cancelled: node n7:7000 joins"));
  for (const size_t i : {2, 3, 4}) EXPECT_EQ(ring->outcomes.at(i).id, id);
}

TEST(RingOutcomes, KeepTheIdOfAChangeThatStartsAgainAndAreBounded) {
  Turns ring = WithThreeReplicas(5);
  ring.Leaves(1);
  ASSERT_TRUE(ring.LetGo({1}).ok());
  const uint64_t id = RunningChange(ring).id();
  ring.Leaves(2, /*dead=*/true);
  ASSERT_TRUE(ring.Put(Preempt{ring->members_epoch, {Id(2)}}).ok());
  ring.Finish();
  EXPECT_EQ(ring->outcomes.back().id, id);
  for (size_t i = 0; i <= RingOutcome::kKeptMax; ++i) {
    ring.Joins(9);
    ASSERT_TRUE(ring.Withdraws(9).ok());
  }
  EXPECT_EQ(OutcomesOf(ring).size(), RingOutcome::kKeptMax);
}

TEST(GivingWay, DefersOnlyTheNewNodeThatHasStalled) {
  Turns ring = WithThreeReplicas(4);
  for (const uint8_t node : {5, 6}) ring.Joins(node);
  ASSERT_TRUE(ring.LetGo({5, 6}).ok());
  EXPECT_FALSE(ChooseWayToGive(*ring.now(), {Id(5)}, {Id(1)}).has_value()) << "nobody waits";
  ring.Joins(7, Id(1));
  EXPECT_FALSE(ChooseWayToGive(*ring.now(), {Id(5)}, {Id(1), Id(2)}).has_value())
      << "it could not end";
  ASSERT_TRUE(ring.Put(ChooseWayToGive(*ring.now(), {Id(5)}, {Id(1)}).value_or(GiveWay())).ok());
  EXPECT_EQ(ring.States(), "1 2 3 4 5?+ 6+ 7?+ ");
  EXPECT_TRUE(ring->turns.at(Id(5)).deferred);
  EXPECT_EQ(OutcomesOf(ring).back(), "postponed: node n5:7000 joins");
}

TEST(GivingWay, QueuesADecommissionAgainAndCancelsANewReplication) {
  Turns ring = WithThreeReplicas(6);
  ring.Leaves(1);
  ASSERT_TRUE(ring.LetGo({1}).ok());
  ring.Leaves(5, /*dead=*/true);
  const auto give_way = [&ring] {
    return ring.Put(ChooseWayToGive(*ring.now(), {Id(4)}, {Id(5)}).value_or(GiveWay()));
  };
  ASSERT_TRUE(give_way().ok());
  EXPECT_EQ(ring.States(), "1? 2 3 4 5? 6 ");
  EXPECT_EQ(OutcomesOf(ring).back(), "postponed: node n1:7000 leaves");
  ASSERT_TRUE(ring.Withdraws(1).ok() && ReplicateSimply(ring, 4).ok() && give_way().ok());
  EXPECT_EQ(OutcomesOf(ring).back(), "cancelled: keyspace ks gets another replication");
  EXPECT_THAT(ring->outcomes.back().reason, HasSubstr("gave way"));
  ASSERT_TRUE(ring.LetGo({5}).ok());
  EXPECT_FALSE(give_way().ok()) << "a removal does not give way to itself";
}

TEST(UnattendedRemoval, NeedsAQuorumEnoughNodesAndRacksAndARingAtRest) {
  const auto obstacle = [](const Turns& ring, uint8_t node, NodeSet others = {}) {
    others.insert(Id(node));
    return ObstacleToRemoval(*ring.now(), Id(node), others, data::Schema());
  };
  EXPECT_THAT(obstacle(Turns(5), 1), HasSubstr("no quorum"));
  EXPECT_THAT(obstacle(WithThreeReplicas(3), 1), HasSubstr("fewer than three nodes"));
  Turns ring = WithThreeReplicas(4);
  EXPECT_EQ(obstacle(ring, 1), "");
  EXPECT_THAT(obstacle(ring, 1, {Id(2)}), HasSubstr("2 nodes are down"));
  ASSERT_TRUE(ReplicateSimply(ring, 4).ok());
  EXPECT_THAT(obstacle(ring, 1), HasSubstr("the ring is changing"));
  ring.Finish();
  EXPECT_THAT(obstacle(ring, 1), HasSubstr("needs 4 nodes, and 3 would remain"));

  ASSERT_TRUE(Replicate(ring, {{"class", "NetworkTopologyStrategy"}, {"dc1", "3"}}).ok());
  ring.Finish();
  Member other_rack = MemberAt(5);
  other_rack.node.rack = "r2";
  ASSERT_TRUE(ring.Put(Join{.member = other_rack, .in_turn = true}).ok());
  EXPECT_THAT(obstacle(ring, 1), HasSubstr("waits to join"));
  ASSERT_TRUE(ring.LetGo({5}).ok());
  ring.Finish();
  EXPECT_THAT(obstacle(ring, 5), HasSubstr("last node of rack r2"));
  EXPECT_EQ(obstacle(ring, 1), "");
  ASSERT_TRUE(ring.Put(RemoveUnattended{ring->members_epoch, Id(1)}).ok());
  EXPECT_FALSE(RunningChange(ring).forced);
  ring.Finish();
  EXPECT_EQ(OutcomesOf(ring).back(), "done: node n1:7000 is removed unattended");
}

}  // namespace
}  // namespace tholos::cluster::turns
