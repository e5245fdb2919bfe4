#include "cluster/system_replication.h"

#include "absl/strings/str_join.h"
#include "cluster/testing_system_keyspaces.h"
#include "cluster/testing_turns.h"
#include "gtest/gtest.h"
#include "ring/features.h"

namespace tholos::cluster {
namespace {

// The keyspace of users is dropped, so that it keeps no node from leaving.
turns::Turns SystemOnly(uint8_t nodes) {
  turns::Turns ring(nodes);
  const data::Schema schema = WithSystemKeyspaces(*ring->schema->WithoutKeyspace("ks", 9));
  EXPECT_TRUE(ring.Put(ChangeSchema{schema.ChangesSince(*ring->schema), ring->schema_epoch}).ok());
  return ring;
}

// The factors of system_auth and of system_traces.
std::string Factors(const Metadata& now) {
  std::vector<std::string> both;
  for (const char* name : {"system_auth", "system_traces"}) {
    auto options = now.schema->FindKeyspace(name)->replication;
    options.erase("class");
    both.push_back(options.contains("replication_factor")
                       ? options["replication_factor"]
                       : absl::StrJoin(options, ",", absl::PairFormatter("=")));
  }
  return absl::StrJoin(both, " ");
}

TEST(SystemReplication, FollowsTheRingInTheSameChange) {
  turns::Turns ring = SystemOnly(1);
  EXPECT_EQ(Factors(*ring.now()), "1 1");
  const auto change = [&ring](uint8_t node, const char* joins_in) {
    if (joins_in != nullptr) {
      ring.Joins(node, std::nullopt, joins_in);
    } else {
      ring.Leaves(node);
    }
    EXPECT_TRUE(ring.LetGo({node}).ok());
    ring.Finish();
    EXPECT_FALSE(SystemKeyspaceChange(*ring.now()).has_value());
    return Factors(*ring.now());
  };
  EXPECT_EQ(change(2, "dc1"), "2 2");
  EXPECT_EQ(change(3, "dc1"), "3 2");
  EXPECT_EQ(change(4, "dc1"), "3 2");
  EXPECT_EQ(change(5, "dc2"), "dc1=3,dc2=1 dc1=2,dc2=1");
  EXPECT_EQ(change(1, nullptr), "dc1=3,dc2=1 dc1=2,dc2=1");
  EXPECT_EQ(change(2, nullptr), "dc1=2,dc2=1 dc1=2,dc2=1");
  EXPECT_EQ(change(3, nullptr), "dc1=1,dc2=1 dc1=1,dc2=1");
  EXPECT_EQ(change(4, nullptr), "dc2=1 dc2=1");
}

TEST(SystemReplication, ANewReplicaStreamsBeforeItCountsAndACancelTakesItBack) {
  turns::Turns ring = SystemOnly(1);
  for (const uint8_t node : {2, 3}) ring.Joins(node);
  ASSERT_TRUE(ring.LetGo({2, 3}).ok());
  EXPECT_EQ(ring->ring_change->what, "nodes n2:7000, n3:7000 join");
  EXPECT_EQ(*ring->State()->ReplicationFactor("system_auth"), 1);
  EXPECT_EQ(ring::TransfersTo(*ring->State(), turns::Id(2)).front().keyspace, "system_auth");
  ASSERT_TRUE(ring.Withdraws(3).ok());
  EXPECT_EQ(Factors(*ring.now()), "2 2");
  ASSERT_TRUE(ring.Put(CancelRingChange{ring->ring_change->plan}).ok());
  EXPECT_EQ(Factors(*ring.now()), "1 1");
}

TEST(SystemReplication, AnOperatorCanRaiseAFactorButNotLowerIt) {
  turns::Turns ring = SystemOnly(4);
  const auto alter = [&ring](const char* factor) {
    const data::Schema next = *ring->schema->WithAlteredKeyspace(
        {"system_auth", {{"class", "SimpleStrategy"}, {"replication_factor", factor}}}, 9);
    EXPECT_TRUE(ring.Put(ChangeSchema{next.ChangesSince(*ring->schema), ring->schema_epoch}).ok());
    if (ring->ring_change.has_value()) ring.Finish();
    return Factors(*ring.now());
  };
  EXPECT_EQ(alter("1"), "3 2");
  EXPECT_EQ(alter("9"), "4 2");
  EXPECT_EQ(alter("3"), "3 2");
}

TEST(SystemReplication, WaitsUntilAllNodesAreUpgraded) {
  Member old = turns::MemberAt(1);
  old.format_level = feature::kMoves.level;
  Member far = turns::MemberAt(4);
  far.node.datacenter = "dc2";
  const std::vector<Member> members = {old, turns::MemberAt(2), turns::MemberAt(3), far};
  Metadata::Ptr now = Apply(Metadata(), 1, Found{"test", members, WithSystemKeyspaces({})}).next;
  EXPECT_EQ(Factors(*now), "3 2");
  now = Apply(*now, 2, Return{turns::MemberAt(1)}).next;
  EXPECT_FALSE(now->ring_change.has_value()) << "the leader decides when to stream";
  const std::optional<ChangeSchema> change = SystemKeyspaceChange(*now);
  ASSERT_TRUE(change.has_value());
  now = Apply(*now, 3, *change).next;
  EXPECT_EQ(Factors(*now), "dc1=3,dc2=1 dc1=2,dc2=1");
  EXPECT_TRUE(now->ring_change.has_value());
}

}  // namespace
}  // namespace tholos::cluster
