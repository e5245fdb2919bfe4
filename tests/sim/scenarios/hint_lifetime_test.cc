// Hints and batchlog entries that outlive their table's grace period, their holder or their target.
#include "cluster/metadata_log.h"
#include "coordinator/coordinator_impl.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

using ::testing::IsEmpty;
using enum coordinator::ConsistencyLevel;

// Nodes 0 to 2 are the replicas. Node 3 coordinates, and holds nothing but hints and batches.
class RemoteCoordinator : public CqlStory {
 public:
  RemoteCoordinator()
      : CqlStory({{}, {}, {}, {.datacenter = "dc2"}},
                 "{'class': 'NetworkTopologyStrategy', 'datacenter1': 3}") {}

  bool Begin(int gc_grace_seconds) {
    return Start() && CreateTable("rows", "k bigint PRIMARY KEY") &&
           Execute(base::StrCat("ALTER TABLE t.rows WITH gc_grace_seconds = ", gc_grace_seconds));
  }
  bool Decommission(int n) {
    cluster().machine(0).Spawn(ProposeLeave(cluster().node(0), cluster().node(n)->id()));
    const bool ended = Await([&] { return NewestMetadata(cluster())->members.size() == 3; },
                             absl::Minutes(3), "the decommission");
    cluster().Retire(n);  // The operator turns the machine off as soon as the command returns.
    return ended;
  }
  bool CompactReplicas() {
    int compacted = 0;
    for (const int n : {0, 1, 2}) cluster().FlushAndCompact(n, true, [&compacted] { ++compacted; });
    return Await([&] { return compacted == 3; }, absl::Minutes(1), "compactions");
  }
  size_t RepairNeeds() {
    size_t needs = 0;
    for (const int n : cluster().InUse()) {
      if (cluster().serving(n)) needs += cluster().node(n)->coordinator().repair_needs().ranges();
    }
    return needs;
  }

 private:
  static base::Task<void> ProposeLeave(node::Node* node, ring::NodeId leaving) {
    const base::Deadline deadline = base::Loop::Current().clock().Now() + absl::Seconds(10);
    const auto proposed = co_await node->metadata().Propose(
        cluster::Leave{.node = leaving, .in_turn = true}, deadline);
    EXPECT_TRUE(proposed.ok()) << proposed.status();
  }
};

TEST(HintLifetime, AValueOlderThanTheGracePeriodIsNotDelivered) {
  RemoteCoordinator story;
  ASSERT_TRUE(story.Begin(/*gc_grace_seconds=*/10));
  story.Kill(2);
  ASSERT_TRUE(story.Run(3, "INSERT INTO t.rows (k) VALUES (1)").ok());
  story.simulation().RunFor(absl::Seconds(1));
  story.Kill(3);
  story.cluster().Boot(2);
  story.simulation().RunFor(absl::Seconds(10));
  ASSERT_EQ(story.Run(0, "DELETE FROM t.rows WHERE k = 1", kAll), absl::OkStatus());
  story.simulation().RunFor(absl::Seconds(30));
  ASSERT_TRUE(story.CompactReplicas() && story.Boot(3));
  story.simulation().RunFor(absl::Seconds(10));
  EXPECT_THAT(story.Numbers(0, "SELECT k FROM t.rows"), IsEmpty());
  EXPECT_EQ(story.RepairNeeds(), 1);

  // The node has missed no deletion, so the old repair need does not keep it from starting.
  story.Kill(2);
  EXPECT_TRUE(story.Boot(2));
}

TEST(HintLifetime, ARaisedGracePeriodLetsNoOlderValueThrough) {
  RemoteCoordinator story;
  ASSERT_TRUE(story.Begin(/*gc_grace_seconds=*/10));
  story.Kill(2);
  ASSERT_TRUE(story.Run(3, "INSERT INTO t.rows (k) VALUES (1)").ok());
  story.simulation().RunFor(absl::Seconds(1));
  story.Kill(3);
  story.cluster().Boot(2);
  story.simulation().RunFor(absl::Seconds(10));
  ASSERT_EQ(story.Run(0, "ALTER TABLE t.rows WITH gc_grace_seconds = 864000"), absl::OkStatus());
  ASSERT_TRUE(story.Boot(3));
  story.simulation().RunFor(absl::Seconds(10));
  EXPECT_EQ(story.RepairNeeds(), 1) << "the hint's value is left to repair";
}

TEST(HintLifetime, ARaisedGracePeriodLetsNoOlderBatchThrough) {
  for (const int first_grace_seconds : {10, 864'000}) {
    RemoteCoordinator story;
    ASSERT_TRUE(story.Begin(first_grace_seconds));
    SimCluster& cluster = story.cluster();
    cluster.network().Isolate("n3");
    cluster.Query(3,
                  "BEGIN BATCH INSERT INTO t.rows (k) VALUES (1); INSERT INTO t.rows (k) VALUES "
                  "(2); APPLY BATCH",
                  AtLevel(kQuorum), absl::Seconds(10), [](const auto&) {});
    story.simulation().RunFor(absl::Milliseconds(500));
    cluster.PowerLoss(3);
    cluster.network().HealAll();
    story.simulation().RunFor(absl::Seconds(30));
    ASSERT_EQ(story.Run(0, "ALTER TABLE t.rows WITH gc_grace_seconds = 864001"), absl::OkStatus());
    ASSERT_TRUE(story.Boot(3));
    story.simulation().RunFor(absl::Seconds(20));
    EXPECT_EQ(story.Numbers(0, "SELECT k FROM t.rows").size(), first_grace_seconds == 10 ? 0 : 2);
  }
}

TEST(HintLifetime, ADeletionOlderThanTheGracePeriodIsDelivered) {
  RemoteCoordinator story;
  ASSERT_TRUE(story.Begin(/*gc_grace_seconds=*/10));
  ASSERT_TRUE(story.Run(3, "INSERT INTO t.rows (k) VALUES (1)", kAll).ok());
  story.Kill(2);
  ASSERT_TRUE(story.Run(3, "DELETE FROM t.rows WHERE k = 1").ok());
  story.simulation().RunFor(absl::Seconds(30));
  ASSERT_TRUE(story.Boot(2));
  story.simulation().RunFor(absl::Seconds(10));
  ASSERT_TRUE(story.CompactReplicas());
  EXPECT_THAT(story.Numbers(0, "SELECT k FROM t.rows"), IsEmpty());
  EXPECT_EQ(story.RepairNeeds(), 0);
}

TEST(HintLifetime, ADecommissionedNodeTransfersHintsThatItCannotDeliver) {
  RemoteCoordinator story;
  ASSERT_TRUE(story.Begin(/*gc_grace_seconds=*/86400));
  story.Kill(2);
  for (int k = 0; k < 100; ++k)
    ASSERT_TRUE(story.Run(3, base::StrCat("INSERT INTO t.rows (k) VALUES (", k, ")")).ok());
  story.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
    const bool lost = sent.from == "n3" && sent.verb == rpc::Verb::kHint;
    return lost ? absl::InfiniteDuration() : absl::ZeroDuration();
  });
  ASSERT_TRUE(story.Boot(2) && story.Decommission(3));
  story.simulation().RunFor(absl::Seconds(10));
  EXPECT_EQ(story.cluster().Contents(2, "t", "rows"), story.cluster().Contents(0, "t", "rows"));
  EXPECT_EQ(story.RepairNeeds(), 0);
}

TEST(HintLifetime, ADecommissionedNodeTransfersItsBatchlog) {
  RemoteCoordinator story;
  ASSERT_TRUE(story.Begin(/*gc_grace_seconds=*/86400));
  // The node is the only one of its datacenter, so it is the batch's only batchlog replica. It loses
  // its power before it has sent a part or stored a hint.
  SimCluster& cluster = story.cluster();
  cluster.network().Isolate("n3");
  cluster.Query(3,
                "BEGIN BATCH INSERT INTO t.rows (k) VALUES (1); INSERT INTO t.rows (k) VALUES (2); "
                "APPLY BATCH",
                AtLevel(kQuorum), absl::Seconds(10), [](const auto&) {});
  story.simulation().RunFor(absl::Milliseconds(500));
  ASSERT_EQ(cluster.Counter(3, "tholos_batchlog_stored_total"), 1);
  cluster.PowerLoss(3);
  cluster.network().HealAll();
  ASSERT_TRUE(story.Boot(3) && story.Decommission(3));
  EXPECT_EQ(cluster.Counter(3, "tholos_batchlog_replayed_total"), 0);
  story.simulation().RunFor(absl::Seconds(20));
  EXPECT_THAT(story.Numbers(0, "SELECT k FROM t.rows"), testing::UnorderedElementsAre(1, 2));
}

TEST(HintLifetime, ADecommissionedNodeTransfersItsRepairNeeds) {
  RemoteCoordinator story;
  ASSERT_TRUE(story.Begin(/*gc_grace_seconds=*/10));
  story.Kill(2);
  ASSERT_TRUE(story.Run(3, "INSERT INTO t.rows (k) VALUES (1)").ok());
  story.simulation().RunFor(absl::Seconds(30));
  ASSERT_TRUE(story.Boot(2));
  story.simulation().RunFor(absl::Seconds(5));
  ASSERT_EQ(story.cluster().node(3)->coordinator().repair_needs().ranges(), 1);
  ASSERT_TRUE(story.Decommission(3));
  EXPECT_EQ(story.RepairNeeds(), 1);
}

}  // namespace
}  // namespace tholos::sim
