// Ranges that move while coordinators still plan by what was before.
#include "coordinator/plan_again.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "coordinator/testing/test_cluster.h"

namespace tholos::coordinator {
namespace {

using enum ConsistencyLevel;

constexpr char kPlannedAgain[] = "tholos_coordinator_planned_again_total";

// Four nodes, three copies.
TestClusterOptions FourNodes() { return {.nodes = 4, .even_slices = true}; }

std::vector<int> ReplicasOf(const ring::ClusterState& state, const std::string& key) {
  std::vector<int> nodes;
  const auto replicas = state.ReplicasOf(TestCluster::kKeyspace, data::TokenOf(key));
  for (const ring::NodeId& id : *replicas) nodes.push_back(id.bytes[15] - 1);
  return nodes;
}

// The same, of epoch 2, where `from` and `to` have changed places.
ring::ClusterState::Ptr Swapped(const ring::ClusterState& state, int from, int to) {
  std::vector<ring::NodeInfo> nodes;
  for (const auto& [id, info] : state.nodes()) nodes.push_back(info);
  std::swap(nodes[from].tokens, nodes[to].tokens);
  return ring::ClusterState::Make(2, std::move(nodes), state.schema_ptr());
}

// Who has "p" at first; `other` has not. `from`, which `other` takes the place of, is not
// `coordinator`.
struct Move {
  explicit Move(const TestCluster& cluster) {
    const std::vector<int> replicas = ReplicasOf(*cluster.state(), "p");
    coordinator = replicas[0];
    from = replicas[2];
    other = 6 - replicas[0] - replicas[1] - replicas[2];
    state = Swapped(*cluster.state(), from, other);
  }
  int coordinator, from, other;
  ring::ClusterState::Ptr state;
};

TEST(PlanAgainTest, AWriteGoesToWhoHasTheRangeNow) {
  for (const ConsistencyLevel level : {kQuorum, kAll}) {
    TestCluster cluster(FourNodes());
    const Move move(cluster);
    std::vector<int> others = {0, 1, 2, 3};
    std::erase(others, move.coordinator);
    cluster.Become(move.state, others);
    const absl::Status written = cluster.Write(move.coordinator, PutRow("p", "c", 1, "v"), level);
    EXPECT_TRUE(written.ok()) << written;
    // At QUORUM the client may have had its answer before; then a hint finds the way.
    cluster.RunFor(absl::Seconds(5));
    EXPECT_TRUE(cluster.HasRow(move.other, "p", "c"));
    EXPECT_FALSE(cluster.HasRow(move.from, "p", "c"));
    if (level == kAll) EXPECT_EQ(cluster.Metric(move.coordinator, kPlannedAgain), 1);
  }
}

// The one that refuses is the first to answer, and what it knows cannot be had.
TEST(PlanAgainTest, TheOthersAreWaitedFor) {
  TestCluster cluster(FourNodes());
  const Move move(cluster);
  cluster.Become(move.state, {move.from});
  cluster.Become(cluster.state(), {});
  const absl::Status written = cluster.Write(move.coordinator, PutRow("p", "c", 1, "v"), kQuorum);
  EXPECT_TRUE(written.ok()) << written;
  EXPECT_EQ(cluster.Metric(move.coordinator, kPlannedAgain), 0);
}

TEST(PlanAgainTest, ALoggedBatchToo) {
  TestCluster cluster(FourNodes());
  const Move move(cluster);
  std::vector<int> others = {0, 1, 2, 3};
  std::erase(others, move.coordinator);
  cluster.Become(move.state, others);
  const base::Deadline deadline =
      cluster.sim_node(move.coordinator).clock().Now() + absl::Seconds(2);
  const absl::Status written = cluster.Run(move.coordinator, [&] {
    return cluster.coordinator(move.coordinator)
        .WriteBatch({PutRow("p", "c", 1, "v"), PutRow("q", "c", 1, "v")}, /*logged=*/true,
                    {kAll, deadline});
  });
  EXPECT_TRUE(written.ok()) << written;
  EXPECT_TRUE(cluster.HasRow(move.other, "p", "c"));
}

TEST(PlanAgainTest, AReadAsksWhoHasTheRangeNow) {
  TestCluster cluster(FourNodes());
  const Move move(cluster);
  cluster.Become(move.state, {0, 1, 2, 3});
  ASSERT_TRUE(cluster.Write(move.coordinator, PutRow("p", "c", 1, "v"), kAll).ok());
  // One node is back at the old state, as if it had never heard of the change.
  for (const data::ReadCommand& command : {ReadAll("p"), ReadEverything()}) {
    cluster.Become(cluster.state(), {move.coordinator});
    cluster.Become(move.state, {});
    const auto page = cluster.Read(move.coordinator, command, kAll);
    EXPECT_EQ(Show(page), std::vector<std::string>{"p/c=v"});
  }
  EXPECT_GE(cluster.Metric(move.coordinator, kPlannedAgain), 2);
}

// Its own copy is slow, so it asks another replica, and must not go back to its own after that.
TEST(PlanAgainTest, AReadEndsWhenAReplicaSaysThatItsTableWasDropped) {
  TestCluster cluster;
  ASSERT_TRUE(cluster.Write(0, PutRow("p", "c", 1, "v"), kAll).ok());
  const ring::ClusterState::Ptr before = cluster.state();
  std::vector<ring::NodeInfo> nodes;
  for (const auto& [id, info] : before->nodes()) nodes.push_back(info);
  cluster.Become(ring::ClusterState::Make(2, std::move(nodes), std::make_shared<data::Schema>()),
                 {1, 2});
  cluster.faults(0).read_delay = absl::Milliseconds(1500);
  const auto page = cluster.Read(0, ReadAll("p"), kOne);
  ASSERT_FALSE(page.ok());
  EXPECT_THAT(page.status().ToString(), testing::HasSubstr("there is no table"));
}

TEST(PlanAgainTest, AReplicaThatIsBehindCatchesUpFirst) {
  TestCluster cluster(FourNodes());
  const Move move(cluster);
  cluster.Become(move.state, {move.coordinator});
  ASSERT_TRUE(cluster.Write(move.coordinator, PutRow("p", "c", 1, "v"), kAll).ok());
  EXPECT_TRUE(cluster.HasRow(move.other, "p", "c"));
  EXPECT_EQ(cluster.Metric(move.coordinator, kPlannedAgain), 0);
}

TEST(PlanAgainTest, AHintFollowsItsRange) {
  TestCluster cluster(FourNodes());
  const Move move(cluster);
  std::vector<int> others = {0, 1, 2, 3};
  std::erase(others, move.from);
  cluster.SetAlive(others);
  ASSERT_TRUE(cluster.Write(move.coordinator, PutRow("p", "c", 1, "v"), kQuorum).ok());
  cluster.RunFor(absl::Milliseconds(100));
  cluster.Become(move.state, {0, 1, 2, 3});
  EXPECT_FALSE(cluster.HasRow(move.other, "p", "c"));
  cluster.SetAlive({0, 1, 2, 3});
  cluster.RunFor(absl::Seconds(5));
  EXPECT_TRUE(cluster.HasRow(move.other, "p", "c"));
  EXPECT_FALSE(cluster.HasRow(move.from, "p", "c"));
  EXPECT_EQ(cluster.Metric(move.coordinator, "tholos_hints_bytes"), 0);
}

}  // namespace
}  // namespace tholos::coordinator
