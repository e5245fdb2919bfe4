// Lost replicas are restored past a stalled change, and without an operator.
#include "cluster/ring_mover.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "tests/sim/scenarios/ring_story.h"

namespace tholos::sim {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;

class Redundancy : public RingStory {
 public:
  explicit Redundancy(size_t nodes, const base::SeededBugs& faults = {})
      : RingStory(std::vector<std::string>(nodes, "dc1"), Simple(3), faults) {}

  void RemoveDeadAfter(absl::Duration time) {
    cluster().Configure(
        [time](int, node::NodeOptions& options) { options.remove_dead_after = time; });
    for (const int n : cluster().InUse()) {
      cluster().Kill(n);
      cluster().Boot(n);
    }
    EXPECT_TRUE(AllUpAndResting());
  }
  // No range can be streamed to machine n.
  void Starve(int n) {
    cluster().network().SetFilter([name = cluster().name(n)](const auto& message) {
      const bool is_lost =
          message.from == name && message.verb == rpc::Verb::kRangeExport && !message.answer;
      return is_lost ? absl::InfiniteDuration() : absl::ZeroDuration();
    });
  }
  bool IsMember(const ring::NodeId& id) { return Now()->members.contains(id); }
  std::string Obstacle() {
    std::string obstacle = "no node is dead";
    EXPECT_EQ(On(0, Ask(cluster().node(0), &obstacle)), absl::OkStatus());
    return obstacle;
  }

 private:
  static base::Task<absl::Status> Ask(node::Node* node, std::string* obstacle) {
    for (const auto& removal : co_await node->ring().UnattendedRemovals())
      *obstacle = removal.obstacle;
    co_return absl::OkStatus();
  }
};

TEST(RedundancyTest, AReplacementPassesAJoinThatHasStalled) {
  for (const bool bug : {false, true}) {
    Redundancy story(4, {bug ? "stalled_change_holds" : ""});
    story.Starve(4);
    story.cluster().Join(4);
    ASSERT_TRUE(story.Until([&] { return story.Now()->ring_change.has_value(); }));
    const ring::NodeId dead = story.IdOf(3);
    story.cluster().Retire(3);
    story.Pass(absl::Seconds(20));
    story.cluster().Join(3, 3);
    ASSERT_EQ(story.Until([&] { return !story.IsMember(dead); }), !bug);
    if (bug) continue;
    story.cluster().network().SetFilter(nullptr);
    ASSERT_TRUE(story.AllUpAndResting());
    EXPECT_EQ(story.Now()->members.size(), 5);
    size_t stored = 0;
    for (int n = 0; n < 5; ++n) stored += story.Stored(n);
    EXPECT_EQ(stored, 3 * Redundancy::kRows);
  }
}

TEST(RedundancyTest, ADeadNodeIsRemovedAfterItsTimeAndNotBefore) {
  Redundancy story(5);
  story.RemoveDeadAfter(absl::Minutes(1));
  const ring::NodeId dead = story.IdOf(4);
  for (int restart = 0; restart < 2; ++restart) {
    story.cluster().Kill(4);
    story.Pass(absl::Seconds(50));
    story.cluster().Boot(4);
    ASSERT_TRUE(story.AllUpAndResting() && story.IsMember(dead));
  }
  story.cluster().Kill(4);
  story.Pass(absl::Seconds(50));
  EXPECT_EQ(story.Obstacle(), "");
  ASSERT_TRUE(story.Until([&] { return !story.IsMember(dead); }) && story.Rests());
  size_t stored = 0;
  for (int n = 0; n < 4; ++n) stored += story.Stored(n);
  EXPECT_EQ(stored, 3 * Redundancy::kRows);

  story.cluster().Retire(4);
  story.cluster().Kill(3);
  ASSERT_TRUE(story.Until([&] { return story.Now()->members.size() == 3; }) && story.Rests());
  story.cluster().Kill(2);
  story.Pass(absl::Minutes(2));
  EXPECT_THAT(story.Obstacle(), HasSubstr("fewer than three nodes"));
  EXPECT_EQ(story.Now()->members.size(), 3);
}

TEST(RedundancyTest, NodesThatAreCutOffTogetherStayAlsoIfTheyReturnOneByOne) {
  for (const bool bug : {false, true}) {
    Redundancy story(5, {bug ? "many_dead_removed" : ""});
    story.RemoveDeadAfter(absl::Seconds(40));
    const uint64_t epoch = story.Now()->members_epoch;
    for (const int n : {3, 4}) story.cluster().network().Isolate(story.cluster().name(n));
    story.Pass(absl::Minutes(2));
    ASSERT_EQ(story.Now()->members_epoch != epoch, bug);
    if (bug) continue;
    EXPECT_THAT(story.Obstacle(), HasSubstr("2 nodes are down"));
    story.cluster().network().HealAll();
    story.cluster().network().Isolate(story.cluster().name(4));
    story.Pass(absl::Seconds(35));
    story.cluster().network().HealAll();
    story.Pass(absl::Minutes(1));
    EXPECT_EQ(story.Now()->members_epoch, epoch);
  }
}

TEST(RedundancyTest, ANodeThatOnlyTheLeaderCannotReachStays) {
  Redundancy story(5);
  story.RemoveDeadAfter(absl::Seconds(20));
  SimCluster& cluster = story.cluster();
  const uint64_t epoch = story.Now()->members_epoch;
  const auto leads = [&cluster](int n) { return cluster.node(n)->metadata().log().is_leader(); };
  const std::vector<int> nodes = cluster.InUse();
  const int leader = *std::ranges::find_if(nodes, leads);
  const int far = (leader + 1) % 5;
  cluster.network().Cut(cluster.name(leader), cluster.name(far));
  cluster.network().Cut(cluster.name(far), cluster.name(leader));
  story.Pass(absl::Minutes(2));
  EXPECT_TRUE(leads(leader));
  EXPECT_FALSE(cluster.node(leader)->liveness().IsAlive(story.IdOf(far)));
  EXPECT_EQ(story.Now()->members_epoch, epoch);
}

TEST(RedundancyTest, TheTimeOfAPartitionDoesNotCountAsTimeDead) {
  Redundancy story(5);
  story.RemoveDeadAfter(absl::Minutes(7));
  const uint64_t epoch = story.Now()->members_epoch;
  for (const int n : {3, 4}) story.cluster().network().Isolate(story.cluster().name(n));
  story.Pass(absl::Minutes(3));
  story.cluster().Kill(4);
  story.cluster().network().HealAll();
  story.Pass(absl::Minutes(6));
  EXPECT_EQ(story.Now()->members_epoch, epoch);
  EXPECT_TRUE(story.Until([&] { return story.Now()->members.size() == 4; }));
}

TEST(RedundancyTest, ACancelledRemovalGivesTheNodeItsWholeTimeAgain) {
  Redundancy story(4);
  story.RemoveDeadAfter(absl::Minutes(1));
  story.Starve(0);
  story.cluster().Kill(3);
  ASSERT_TRUE(story.Until([&] { return story.Now()->ring_change.has_value(); }));
  story.Pass(absl::Seconds(3));
  const uint64_t plan = story.Now()->ring_change.value_or(cluster::RingChange()).plan;
  ASSERT_EQ(story.Propose(cluster::CancelRingChange{plan}), absl::OkStatus());
  story.Pass(absl::Seconds(55));
  EXPECT_FALSE(story.Now()->ring_change.has_value());
  EXPECT_TRUE(story.Until([&] { return story.Now()->ring_change.has_value(); }));
}

TEST(RedundancyTest, AReplacementTakesTheLocationOfTheDeadNodeOrIsRefused) {
  RingStory story({"east", "east", "east", "west"},
                  "{'class': 'NetworkTopologyStrategy', 'east': 3}");
  const ring::NodeId dead = story.IdOf(2);
  story.cluster().Retire(2);
  story.Pass(absl::Seconds(20));
  const auto replace = [&story](const std::string& datacenter, const std::string& rack) {
    story.cluster().Configure([=](int, node::NodeOptions& options) {
      options.datacenter = datacenter;
      options.rack = rack;
    });
    story.cluster().Join(2, 2);
    story.Pass(absl::Seconds(20));
  };
  replace("west", "");
  replace("", "other");
  EXPECT_THAT(story.cluster().errors(), Contains(HasSubstr("cannot be in datacenter \"west\"")));
  EXPECT_THAT(story.cluster().errors(), Contains(HasSubstr("\"east\", rack \"other\"")));
  EXPECT_TRUE(story.Now()->members.contains(dead) && story.Now()->turns.empty());
  replace("", "");
  ASSERT_TRUE(story.AllUpAndResting());
  EXPECT_EQ(story.Stored(2), RingStory::kRows);
  story.cluster().Kill(2);
  story.cluster().Boot(2);
  EXPECT_TRUE(story.AllUpAndResting());
}

}  // namespace
}  // namespace tholos::sim
