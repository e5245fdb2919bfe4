// Ring changes while nodes are dead: each ends by itself, or prints the command that ends it.
#include "absl/strings/str_split.h"
#include "cluster/ring_mover.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/ring_story.h"

namespace tholos::sim {
namespace {

class Emergency : public RingStory {
 public:
  using RingStory::RingStory;

  void Lose(const std::vector<int>& nodes) {
    for (const int n : nodes) cluster().Retire(n);
    Pass(absl::Seconds(20));
  }
  void Remove(int n, bool forced = false) {
    EXPECT_EQ(Propose(cluster::Leave{IdOf(n), /*dead=*/true, forced, /*in_turn=*/true}),
              absl::OkStatus());
  }
  void Decommission(int n) {
    EXPECT_EQ(Propose(cluster::Leave{.node = IdOf(n), .in_turn = true}), absl::OkStatus());
  }
  // The last command that `tholos tasks` shows, once it has had time to notice.
  std::string Printed() {
    Pass(absl::Seconds(30));
    std::string command;
    for (const cluster::RingMover::Part& part : cluster().node(0)->ring().Parts()) {
      const std::vector<std::string> pieces = absl::StrSplit(part.progress.waits_for, '`');
      if (pieces.size() >= 3) command = pieces[pieces.size() - 2];
    }
    EXPECT_THAT(cluster().machine(0).log().lines(), testing::Contains(testing::HasSubstr(command)));
    return command;
  }
  void AddRoles() {
    for (int role = 0; role < 20; ++role) Run(base::StrCat("CREATE ROLE r", role));
  }
  size_t Roles() { return Count("system_auth.roles"); }
};

const std::vector<std::string> kFiveNodes(5, "dc1");

TEST(EmergencyTest, TwoDeadNodesAreRemovedOneAfterTheOther) {
  for (const bool bug : {false, true}) {
    Emergency story(kFiveNodes, Emergency::Simple(3), {bug ? "dead_nodes_awaited" : ""});
    story.Lose({3, 4});
    story.Remove(3);
    const std::string command = "tholos remove 10.0.0.4:7000 10.0.0.5:7000 --force";
    EXPECT_EQ(story.Printed(), command);
    story.Remove(4);
    EXPECT_EQ(story.Printed(), command);
    for (const int n : {3, 4}) story.Remove(n, /*forced=*/true);
    ASSERT_EQ(story.Rests(), !bug);
    if (!bug) EXPECT_EQ(story.Count("t.rows"), Emergency::kRows);
  }
}

TEST(EmergencyTest, AForcedRemovalGoesOnWithoutANodeThatIsRebuiltWhenItIsBack) {
  Emergency story(kFiveNodes, Emergency::Simple(3));
  story.cluster().Kill(3);
  story.Lose({4});
  story.Remove(4, /*forced=*/true);
  ASSERT_TRUE(story.Rests());
  EXPECT_TRUE(story.Now()->unstreamed.contains({story.IdOf(3), "t"}));
  story.cluster().Boot(3);
  ASSERT_TRUE(story.Until([&story] { return story.Now()->unstreamed.empty(); }));
  story.Pass(absl::Seconds(30));
  ASSERT_TRUE(story.AllUpAndResting());
  size_t copies = 0;
  for (const int n : {0, 1, 2, 3}) copies += story.Stored(n);
  EXPECT_EQ(copies, 3 * Emergency::kRows);
}

TEST(EmergencyTest, ALostDatacenterIsRemovedByForceAndNoRoleIsLost) {
  Emergency story({"dc1", "dc1", "dc1", "dc1", "dc2", "dc2", "dc2"}, Emergency::Spread(3, 3));
  story.AddRoles();
  story.Lose({4, 5, 6});
  story.Alter(Emergency::Spread(3, 0));
  EXPECT_EQ(story.Printed(), "tholos remove 10.0.0.5:7000 10.0.0.6:7000 10.0.0.7:7000 --force");
  for (const int n : {4, 5, 6}) story.Remove(n, /*forced=*/true);
  ASSERT_TRUE(story.Rests()) << story.Printed();
  EXPECT_EQ(story.Now()->members.size(), 4);
  EXPECT_EQ(story.Roles(), 20);
  EXPECT_EQ(story.Count("t.rows"), Emergency::kRows);
}

TEST(EmergencyTest, ADatacenterThatIsDroppedWhileItIsDownHandsOverItsWrites) {
  for (const bool bug : {false, true}) {
    Emergency story({"dc1", "dc1", "dc1", "dc2"}, Emergency::Spread(3, 1),
                    {bug ? "dropped_replicas_not_awaited" : ""});
    story.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      const bool lost = sent.verb == rpc::Verb::kWrite || sent.verb == rpc::Verb::kForwardWrite ||
                        sent.verb == rpc::Verb::kHint;
      return lost && sent.from == "n3" && sent.to != "n3" ? absl::InfiniteDuration()
                                                          : absl::ZeroDuration();
    });
    ASSERT_EQ(story.cluster()
                  .QueryAndWait(3, "INSERT INTO t.rows (k) VALUES (-1)",
                                AtLevel(Emergency::Level::kLocalQuorum))
                  .status(),
              absl::OkStatus());
    story.cluster().Kill(3);
    story.Pass(absl::Seconds(20));
    story.Alter(Emergency::Spread(3, 0));
    EXPECT_FALSE(story.Rests());
    story.cluster().Boot(3);
    ASSERT_TRUE(story.AllUpAndResting());
    story.Pass(absl::Minutes(1));
    EXPECT_EQ(story.Count("t.rows"), Emergency::kRows + (bug ? 0 : 1));
  }
}

// A stream would count as an arrival of the whole range, and so keep healing from dropping a deleted row.
TEST(EmergencyTest, ReplicasThatStayGetTheLastCopiesOfOthersWithoutAStream) {
  for (const std::string bug : {"", "held_ranges_streamed", "sources_not_merged"}) {
    Emergency story({"dc1", "dc1", "dc1"}, Emergency::Simple(3), {bug});
    story.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      const bool lost = sent.verb == rpc::Verb::kWrite || sent.verb == rpc::Verb::kHint;
      return lost ? absl::InfiniteDuration() : absl::ZeroDuration();
    });
    for (int k = -20; k < 0; ++k)
      story.Run(base::StrCat("INSERT INTO t.rows (k) VALUES (", k, ")"), Emergency::Level::kOne);
    story.Alter(Emergency::Simple(1));
    ASSERT_TRUE(story.Rests());
    EXPECT_EQ(story.Count("t.rows") == Emergency::kRows + 20, bug != "sources_not_merged");
    EXPECT_EQ(story.cluster().Counter(1, "tholos_ring_received_bytes_total") > 0,
              bug == "held_ranges_streamed");
  }
}

TEST(EmergencyTest, AReplicationChangeThatWaitsForALostDatacenterIsNotUndone) {
  Emergency story({"dc1", "dc1", "dc1", "dc2", "dc2"}, Emergency::Spread(1, 2));
  story.Lose({3, 4});
  story.Alter(Emergency::Spread(3, 0));
  EXPECT_EQ(story.Printed(), "tholos remove 10.0.0.4:7000 10.0.0.5:7000 --force");
  for (const int n : {3, 4}) story.Remove(n, /*forced=*/true);
  ASSERT_TRUE(story.Rests());
  for (const int n : {0, 1, 2}) EXPECT_EQ(story.Stored(n), Emergency::kRows);
}

// If the node were only cut off, it would answer reads by the old ring.
TEST(EmergencyTest, AChangeDoesNotEndWithoutAQuorumOfTheOldReplicas) {
  for (const bool returns : {false, true}) {
    Emergency story({"dc1", "dc1", "dc1", "dc1"}, Emergency::Simple(1));
    story.cluster().Join(4);
    const auto has_switched = [&story](int n) {
      const auto& change = story.cluster().node(n)->metadata().metadata()->ring_change;
      return change.has_value() && change->switched;
    };
    ASSERT_TRUE(story.Until([&] { return has_switched(0) || has_switched(1) || has_switched(2); }));
    story.cluster().Kill(3);
    EXPECT_FALSE(story.Rests());
    EXPECT_THAT(story.Printed(), testing::StartsWith("tholos remove 10.0.0.4:7000"));
    if (returns) {
      story.cluster().Boot(3);
    } else {
      story.Remove(3, /*forced=*/true);
    }
    EXPECT_TRUE(story.Rests());
  }
}

TEST(EmergencyTest, ADecommissionWaitsForADeadReceiver) {
  Emergency story(kFiveNodes, Emergency::Simple(3));
  story.Lose({4});
  story.Decommission(3);
  EXPECT_EQ(story.Printed(), "tholos remove 10.0.0.5:7000");
  story.Remove(4);
  ASSERT_TRUE(story.Rests());
  EXPECT_EQ(story.Now()->members.size(), 3);
  for (const int n : {0, 1, 2}) EXPECT_EQ(story.Stored(n), Emergency::kRows);
}

TEST(EmergencyTest, ALeavingNodeDiesWhileItStreamsTheOnlyCopy) {
  Emergency story({"dc1", "dc1", "dc1"}, Emergency::Simple(1));
  story.Decommission(2);
  ASSERT_TRUE(story.Until([&story] { return story.Now()->ring_change.has_value(); }));
  story.Lose({2});
  EXPECT_EQ(story.Printed(), "tholos remove 10.0.0.3:7000 --force");
  story.Remove(2, /*forced=*/true);
  ASSERT_TRUE(story.Rests());
  EXPECT_EQ(story.Now()->members.size(), 2);
}

TEST(EmergencyTest, OneNodeBecomesTwoAndThenOneAgain) {
  Emergency story({"dc1"}, Emergency::Simple(1));
  story.AddRoles();
  EXPECT_EQ(story.Roles(), 20);
  story.Run("ALTER KEYSPACE system_traces WITH replication = " + Emergency::Spread(1, 0));
  story.cluster().Join(1);
  ASSERT_TRUE(story.AllUpAndResting());
  story.Decommission(1);
  ASSERT_TRUE(story.Rests());
  story.Pass(absl::Seconds(1));
  EXPECT_EQ(story.Roles(), 20);
  EXPECT_EQ(story.Count("system_traces.sessions"), 0);
  EXPECT_EQ(story.Count("t.rows"), Emergency::kRows);
}

TEST(EmergencyTest, TheLastLiveNodeTakesTheMetadataLogOver) {
  Emergency story({"dc1", "dc1", "dc1"}, Emergency::Simple(3));
  story.AddRoles();
  story.Lose({2});
  story.Remove(2, /*forced=*/true);
  story.Lose({1});
  const std::string command = "tholos metadata take-over --voters-are-lost";
  EXPECT_EQ(story.Printed(), command);
  EXPECT_THAT(story.Propose(cluster::CancelRingChange{}).ToString(), testing::HasSubstr(command));
  ASSERT_TRUE(story.On(0, story.cluster().node(0)->metadata().log().TakeOverAlone()).ok());
  story.Remove(1, /*forced=*/true);
  ASSERT_TRUE(story.Rests());
  story.Pass(absl::Seconds(1));
  EXPECT_EQ(story.Roles(), 20);
  EXPECT_EQ(story.Count("t.rows", Emergency::Level::kOne), Emergency::kRows);
}

}  // namespace
}  // namespace tholos::sim
