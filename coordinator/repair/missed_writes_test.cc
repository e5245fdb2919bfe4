#include "coordinator/repair/missed_writes.h"

#include "coordinator/testing/test_cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::coordinator {
namespace {

TEST(MissedWritesTest, ANodeThatLacksWritesForLongerThanGcGraceIsRefused) {
  TestCluster cluster({.nodes = 3, .table_options = {{"gc_grace_seconds", "600"}}});
  const auto check = [&](int node) {
    return cluster.Run(node, [&] {
      return CheckMissedWrites(cluster.transport(node), cluster.sim_node(node).clock(),
                               cluster.state(), TestCluster::Id(node));
    });
  };
  EXPECT_TRUE(check(1).ok());
  cluster.coordinator(0).repair_needs().NoteAll(TestCluster::Id(1), "its hints were too old");
  cluster.RunFor(absl::Minutes(9));
  EXPECT_TRUE(check(1).ok()) << "whatever was deleted is still known everywhere";
  cluster.RunFor(absl::Minutes(2));
  const absl::Status refused = check(1);
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()), testing::HasSubstr("gc_grace_seconds (600)"));
  EXPECT_THAT(std::string(refused.message()), testing::HasSubstr("--replace"));
  EXPECT_TRUE(check(2).ok()) << "it lacks nothing";
}

TEST(MissedWritesTest, TimeInWhichNoOtherNodeCouldPurgeDoesNotCount) {
  TestCluster cluster({.nodes = 3, .table_options = {{"gc_grace_seconds", "600"}}});
  const auto stop_purging = [&](int node) {
    cluster.coordinator(node).repair_needs().set_last_purge_micros(
        cluster.sim_node(node).clock().WallMicros());
  };
  const auto check = [&] {
    return CheckMissedWrites(cluster.transport(1), cluster.sim_node(1).clock(), cluster.state(),
                             TestCluster::Id(1));
  };
  cluster.coordinator(0).repair_needs().NoteAll(TestCluster::Id(1), "its hints were too old");
  cluster.RunFor(absl::Minutes(9));
  stop_purging(0);
  stop_purging(2);
  cluster.RunFor(absl::Hours(1));
  cluster.network().Cut("n1", "n2");
  cluster.simulation().After(absl::Seconds(40), "late peer", [&] { cluster.network().HealAll(); });
  EXPECT_EQ(cluster.Run(1, check), absl::OkStatus());
  stop_purging(2);
  EXPECT_TRUE(absl::IsFailedPrecondition(cluster.Run(1, check)));
}

TEST(MissedWritesTest, ExpiredPaxosStateIsNoReasonToRefuseANode) {
  TestCluster cluster({.nodes = 3});
  cluster.coordinator(0).repair_needs().NoteAll(TestCluster::Id(1), "its hints were too old");
  cluster.RunFor(absl::Hours(49));
  const auto check = [&] {
    return CheckMissedWrites(cluster.transport(1), cluster.sim_node(1).clock(), cluster.state(),
                             TestCluster::Id(1));
  };
  EXPECT_EQ(cluster.Run(1, check), absl::OkStatus());
}

}  // namespace
}  // namespace tholos::coordinator
