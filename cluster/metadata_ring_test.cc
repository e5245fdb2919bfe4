#include "cluster/metadata.h"

#include "cluster/testing_cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "ring/features.h"

namespace tholos::cluster {
namespace {

using ring::NodeStatus;
using testing::HasSubstr;

ring::NodeId Id(uint8_t number) {
  ring::NodeId id;
  id.bytes[0] = number;
  return id;
}

Member MemberAt(uint8_t number) {
  Member member;
  member.node.id = Id(number);
  member.node.internode = {"n" + std::to_string(number), 7000};
  member.node.datacenter = "dc1";
  member.node.rack = "r1";
  member.node.tokens = {number * 100, number * 100 + 50};
  return member;
}

std::map<std::string, std::string> Copies(int factor) {
  return {{"class", "SimpleStrategy"}, {"replication_factor", std::to_string(factor)}};
}

data::Schema WithTable(int factor) {
  const data::Schema schema =
      *data::Schema().WithKeyspace({.name = "ks", .replication = Copies(factor)}, 5);
  return *schema.WithTable(TableNamed("ks", "t", 200), 6);
}

// A value, changed entry by entry.
class Ring {
 public:
  explicit Ring(const data::Schema& schema,
                std::vector<Member> members = {MemberAt(1), MemberAt(2), MemberAt(3)}) {
    EXPECT_TRUE(Put(Found{"test", std::move(members), schema}).ok());
  }
  absl::Status Put(const Change& change) {
    Applied applied = Apply(*now_, now_->epoch + 1, change);
    now_ = std::move(applied.next);
    // What is in force is what a snapshot brings.
    const auto again = Metadata::Decode(now_->Encode());
    EXPECT_TRUE(again.ok()) << again.status();
    EXPECT_EQ(again->Encode(), now_->Encode());
    return applied.verdict;
  }
  absl::Status Alter(std::string_view name, int copies) {
    data::KeyspaceSchema keyspace = *now_->schema->FindKeyspace(name);
    keyspace.replication = Copies(copies);
    const data::Schema next = *now_->schema->WithAlteredKeyspace(keyspace, 9);
    return Put(ChangeSchema{next.ChangesSince(*now_->schema), now_->schema_epoch});
  }
  absl::Status Receive(uint8_t number) {
    return Put(Received{now_->ring_change->began, Id(number)});
  }
  Join JoinOf(uint8_t number) { return {MemberAt(number), now_->members_epoch}; }
  NodeStatus StatusOf(uint8_t number) const { return now_->members.at(Id(number)).node.status; }
  const Metadata& operator*() const { return *now_; }
  const Metadata* operator->() const { return now_.get(); }

 private:
  Metadata::Ptr now_ = std::make_shared<const Metadata>();
};

TEST(MetadataRing, WithoutDataANodeHasItsPlaceAtOnce) {
  Ring ring{data::Schema()};
  ASSERT_TRUE(ring.Put(ring.JoinOf(4)).ok());
  EXPECT_EQ(ring.StatusOf(4), NodeStatus::kNormal);
  EXPECT_FALSE(ring->ring_change.has_value());
}

TEST(MetadataRing, ANodeJoinsInThreeSteps) {
  Ring ring(WithTable(2));
  ASSERT_TRUE(ring.Put(ring.JoinOf(4)).ok());
  EXPECT_EQ(ring.StatusOf(4), NodeStatus::kJoining);
  ASSERT_TRUE(ring->ring_change.has_value());
  EXPECT_THAT(ring->ring_change->what, HasSubstr("n4:7000 joins"));
  EXPECT_FALSE(ring->ring_change->switched);
  const absl::Status early = ring.Put(Settle{ring->ring_change->began});
  EXPECT_TRUE(absl::IsFailedPrecondition(early)) << early;

  ASSERT_TRUE(ring.Receive(4).ok());
  EXPECT_TRUE(ring->ring_change->switched);
  EXPECT_EQ(ring->members_epoch, ring->epoch) << "requests are planned again";
  ASSERT_TRUE(ring.Put(Settle{ring->ring_change->began}).ok());
  EXPECT_EQ(ring.StatusOf(4), NodeStatus::kNormal);
  EXPECT_FALSE(ring->ring_change.has_value());
  EXPECT_EQ(ring->members_epoch, ring->epoch);
}

TEST(MetadataRing, OneChangeAtATime) {
  Ring ring(WithTable(2));
  ASSERT_TRUE(ring.Put(ring.JoinOf(4)).ok());
  for (const Change& change : {Change(ring.JoinOf(5)), Change(Leave{Id(1)})}) {
    const absl::Status refused = ring.Put(change);
    EXPECT_TRUE(absl::IsAborted(refused)) << refused;
    EXPECT_THAT(std::string(refused.message()), HasSubstr("n4:7000 joins"));
  }
  EXPECT_TRUE(absl::IsAborted(ring.Alter("ks", 3)));
}

TEST(MetadataRing, ANodeLeavesOnceTheOthersHaveItsData) {
  Ring ring(WithTable(2));
  ASSERT_TRUE(ring.Put(Leave{Id(1)}).ok());
  EXPECT_EQ(ring.StatusOf(1), NodeStatus::kLeaving);
  ASSERT_TRUE(ring.Receive(2).ok());
  EXPECT_FALSE(ring->ring_change->switched) << "node 3 gets data, too";
  ASSERT_TRUE(ring.Receive(3).ok());
  ASSERT_TRUE(ring->ring_change->switched);
  ASSERT_TRUE(ring.Put(Settle{ring->ring_change->began}).ok());
  EXPECT_FALSE(ring->members.contains(Id(1)));
  EXPECT_EQ(ring->members.size(), 2);
}

TEST(MetadataRing, WhoMayNotLeave) {
  Ring ring(WithTable(3));
  const absl::Status too_few = ring.Put(Leave{Id(1)});
  EXPECT_TRUE(absl::IsFailedPrecondition(too_few));
  EXPECT_THAT(std::string(too_few.message()), HasSubstr("fewer nodes than keyspace ks has"));
  EXPECT_THAT(std::string(ring.Put(Leave{Id(9)}).message()), HasSubstr("is not a member"));
  EXPECT_TRUE(ring.Put(Leave{.node = Id(1), .forced = true}).ok());
  Ring one(WithTable(1), {MemberAt(1)});
  EXPECT_THAT(std::string(one.Put(Leave{.node = Id(1), .forced = true}).message()),
              HasSubstr("the last one"));
}

TEST(MetadataRing, ANewNodeTakesTheTokensOfADeadOne) {
  Ring ring(WithTable(3));
  Join join = ring.JoinOf(4);
  join.replaces = Id(2);
  ASSERT_TRUE(ring.Put(join).ok());
  EXPECT_EQ(ring->members.at(Id(4)).node.tokens, MemberAt(2).node.tokens);
  EXPECT_EQ(ring.StatusOf(2), NodeStatus::kLeaving);
  ASSERT_TRUE(ring.Receive(4).ok());
  ASSERT_TRUE(ring.Put(Settle{ring->ring_change->began}).ok());
  EXPECT_FALSE(ring->members.contains(Id(2)));
  EXPECT_EQ(ring.StatusOf(4), NodeStatus::kNormal);
  join = ring.JoinOf(5);
  join.replaces = Id(2);
  EXPECT_THAT(std::string(ring.Put(join).message()), HasSubstr("which is to be replaced"));
}

TEST(MetadataRing, AChangeIsCancelledUntilItIsSwitched) {
  Ring ring(WithTable(2));
  ASSERT_TRUE(ring.Put(ring.JoinOf(4)).ok());
  ASSERT_TRUE(ring.Put(CancelRingChange{ring->ring_change->began}).ok());
  EXPECT_FALSE(ring->members.contains(Id(4)));
  ASSERT_TRUE(ring.Put(Leave{Id(1)}).ok());
  const uint64_t began = ring->ring_change->began;
  ASSERT_TRUE(ring.Put(CancelRingChange{began}).ok());
  EXPECT_EQ(ring.StatusOf(1), NodeStatus::kNormal);
  EXPECT_THAT(std::string(ring.Put(CancelRingChange{began}).message()), HasSubstr("is over"));
  EXPECT_THAT(std::string(ring.Put(Received{began, Id(2)}).message()), HasSubstr("is over"));
  ASSERT_TRUE(ring.Put(ring.JoinOf(4)).ok());
  ASSERT_TRUE(ring.Receive(4).ok());
  EXPECT_THAT(std::string(ring.Put(CancelRingChange{ring->ring_change->began}).message()),
              HasSubstr("too late"));
}

TEST(MetadataRing, OtherReplicationMovesData) {
  Ring ring(WithTable(1));
  ASSERT_TRUE(ring.Alter("ks", 2).ok());
  ASSERT_TRUE(ring->ring_change.has_value());
  EXPECT_EQ(*ring->State()->ReplicationFactor("ks"), 1) << "until the copies are there";
  ASSERT_TRUE(ring.Put(CancelRingChange{ring->ring_change->began}).ok());
  EXPECT_EQ(ring->schema->FindKeyspace("ks")->replication, Copies(1));
  ASSERT_TRUE(ring.Alter("ks", 2).ok());
  for (uint8_t number = 1; number <= 3; ++number) ASSERT_TRUE(ring.Receive(number).ok());
  ASSERT_TRUE(ring->ring_change.has_value()) << "a node may still read its one replica alone";
  EXPECT_TRUE(ring->ring_change->switched);
  ASSERT_TRUE(ring.Put(Settle{ring->ring_change->plan}).ok());
  EXPECT_FALSE(ring->ring_change.has_value());
  EXPECT_EQ(*ring->State()->ReplicationFactor("ks"), 2);
}

data::Schema WithTwoKeyspaces() {
  const data::Schema schema =
      *WithTable(1).WithKeyspace({.name = "other", .replication = Copies(1)}, 7);
  return *schema.WithTable(TableNamed("other", "t", 201), 8);
}

TEST(MetadataRing, KeyspacesChangeSideBySide) {
  Ring ring(WithTwoKeyspaces());
  ASSERT_TRUE(ring.Alter("ks", 2).ok());
  ASSERT_TRUE(ring.Receive(1).ok());
  const uint64_t began = ring->ring_change->began;
  const uint64_t first = ring->ring_change->plan;
  ASSERT_TRUE(ring.Alter("other", 3).ok());
  EXPECT_EQ(ring->ring_change->began, began) << "what was fetched counts";
  EXPECT_EQ(ring->ring_change->what, "keyspaces ks, other get another replication");
  EXPECT_TRUE(ring->ring_change->received.empty()) << "node 1 gets more now";
  EXPECT_TRUE(absl::IsFailedPrecondition(ring.Put(Received{first, Id(2)}))) << "of ks alone";
  const absl::Status again = ring.Alter("ks", 3);
  EXPECT_TRUE(absl::IsAborted(again)) << again;
  EXPECT_EQ(ring->schema->FindKeyspace("ks")->replication, Copies(2));
  for (uint8_t number = 1; number <= 3; ++number)
    ASSERT_TRUE(ring.Put(Received{ring->ring_change->plan, Id(number)}).ok());
  ASSERT_TRUE(ring.Put(Settle{ring->ring_change->plan}).ok());
  EXPECT_FALSE(ring->ring_change.has_value());
  EXPECT_EQ(*ring->State()->ReplicationFactor("ks"), 2);
  EXPECT_EQ(*ring->State()->ReplicationFactor("other"), 3);
}

TEST(MetadataRing, KeyspacesChangeInTurnWhileAProgramDoesNotKnowBetter) {
  Member old = MemberAt(1);
  old.format_level = feature::kTurns.level;
  Ring ring(WithTwoKeyspaces(), {old, MemberAt(2), MemberAt(3)});
  ASSERT_TRUE(ring.Alter("ks", 2).ok());
  const absl::Status meanwhile = ring.Alter("other", 2);
  EXPECT_TRUE(absl::IsAborted(meanwhile)) << meanwhile;
}

TEST(MetadataRing, WhileNodesOfAnOlderReleaseAreInItTheRingStays) {
  Member old = MemberAt(1);
  old.format_level = 1;
  Ring ring(WithTable(2), {old, MemberAt(2), MemberAt(3)});
  EXPECT_THAT(std::string(ring.Put(Leave{Id(2)}).message()), HasSubstr("an older release"));
  ASSERT_TRUE(ring.Put(ring.JoinOf(4)).ok());
  EXPECT_EQ(ring.StatusOf(4), NodeStatus::kNormal) << "as that release has it";
}

}  // namespace
}  // namespace tholos::cluster
