// Every kind of write meets its level in both replica sets while a keyspace moves from three replicas in
// dc1 (nodes 0 to 2) to one in dc2 (node 3).
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/testing/test_cluster.h"
#include "data/counter.h"
#include "gtest/gtest.h"

namespace tholos::coordinator {
namespace {

constexpr int kNewReplica = 3;

TestClusterOptions MovingKeyspace(const base::SeededBugs& faults = {}) {
  return {.nodes = 4,
          .datacenters = {"dc1", "dc1", "dc1", "dc2"},
          .replication = {{"class", "NetworkTopologyStrategy"}, {"dc2", "1"}},
          .coordinator = {.faults = faults}};
}

void BeginTheMove(TestCluster& cluster, bool switched) {
  const ring::ClusterState::Ptr state = cluster.state();
  std::vector<ring::NodeInfo> nodes;
  for (const auto& [id, node] : state->nodes()) nodes.push_back(node);
  ring::Transition transition{.switched = switched, .epoch = 2};
  transition.replication_before[TestCluster::kKeyspace] = {{"class", "NetworkTopologyStrategy"},
                                                           {"dc1", "3"}};
  cluster.Become(ring::ClusterState::Make(2, std::move(nodes), state->schema_ptr(), transition),
                 {0, 1, 2, 3});
}

base::Task<absl::Status> InsertConditionally(Coordinator& coordinator, RequestOptions options) {
  const bool local = options.consistency == ConsistencyLevel::kLocalQuorum;
  Conditional insert{
      .read = ReadAll("p"),
      .decide = [](const data::Partition&,
                   data::Timestamp timestamp) -> absl::StatusOr<std::optional<data::Mutation>> {
        return PutRow("p", "c", timestamp, "v");
      },
      .serial = local ? ConsistencyLevel::kLocalSerial : ConsistencyLevel::kSerial};
  co_return (co_await coordinator.Decide(std::move(insert), std::move(options))).status();
}

// Each of these writes the row p/c.
struct KindOfWrite {
  const char* name;
  std::function<base::Task<absl::Status>(Coordinator&, RequestOptions)> start;
};
std::vector<KindOfWrite> KindsOfWrites() {
  return {
      {"write",
       [](Coordinator& coordinator, RequestOptions options) {
         return coordinator.Write(PutRow("p", "c", 1, "v"), std::move(options));
       }},
      {"batch",
       [](Coordinator& coordinator, RequestOptions options) {
         return coordinator.WriteBatch({PutRow("p", "c", 1, "v"), PutRow("q", "c", 1, "v")},
                                       /*logged=*/true, std::move(options));
       }},
      {"counter",
       [](Coordinator& coordinator, RequestOptions options) {
         data::Mutation increment = PutRow("p", "c", 1, "");
         increment.update.rows = {
             {.clustering = "c", .cells = {data::EncodeIncrement(0, 0, 1, 1)}}};
         return coordinator.Count(std::move(increment), std::nullopt, std::move(options));
       }},
      {"conditional write", InsertConditionally},
  };
}

absl::Status RunWrite(TestCluster& cluster, int node, const KindOfWrite& kind,
                      ConsistencyLevel level) {
  const base::Deadline deadline = cluster.sim_node(node).clock().Now() + absl::Seconds(2);
  return cluster.Run(node,
                     [&] { return kind.start(cluster.coordinator(node), {level, deadline}); });
}

TEST(RingChangeTest, AWriteNeedsBothReplicaSets) {
  for (const bool switched : {false, true}) {
    // The coordinator is in the datacenter that serves reads, and the other one is lost.
    const int coordinator = switched ? kNewReplica : 0;
    const std::vector<int> reachable = switched ? std::vector{0, 3} : std::vector{0, 1, 2};
    for (const KindOfWrite& kind : KindsOfWrites()) {
      for (const ConsistencyLevel level :
           {ConsistencyLevel::kQuorum, ConsistencyLevel::kLocalQuorum,
            ConsistencyLevel::kEachQuorum}) {
        SCOPED_TRACE(testing::Message()
                     << kind.name << " at " << ConsistencyName(level) << ", switched " << switched);
        TestCluster cluster(MovingKeyspace());
        BeginTheMove(cluster, switched);
        cluster.SetAlive(reachable);
        const absl::Status refused = RunWrite(cluster, coordinator, kind, level);
        EXPECT_TRUE(absl::IsUnavailable(refused)) << refused;

        cluster.SetAlive({0, 1, 2, 3});
        for (int node = 0; node < 4; ++node) {
          if ((node == kNewReplica) != switched)
            cluster.faults(node).apply_delay = absl::Milliseconds(200);
        }
        const absl::Status written = RunWrite(cluster, coordinator, kind, level);
        EXPECT_TRUE(written.ok()) << written;
        EXPECT_TRUE(cluster.HasRow(kNewReplica, "p", "c"));
        int old_replicas = 0;
        for (const int node : {0, 1, 2}) old_replicas += cluster.HasRow(node, "p", "c") ? 1 : 0;
        EXPECT_GE(old_replicas, 2);
      }
    }
  }
}

TEST(RingChangeTest, OneCountForBothSetsIsMetWithoutTheNewReplica) {
  for (const KindOfWrite& kind : KindsOfWrites()) {
    TestCluster cluster(MovingKeyspace({"quorums_merged"}));
    BeginTheMove(cluster, /*switched=*/false);
    cluster.SetAlive({0, 1, 2});
    EXPECT_TRUE(RunWrite(cluster, 0, kind, ConsistencyLevel::kQuorum).ok()) << kind.name;
  }
}

TEST(RingChangeTest, AReadRepairsBothReplicaSets) {
  for (const data::ReadCommand& command : {ReadAll("p"), ReadEverything()}) {
    TestCluster cluster(MovingKeyspace());
    BeginTheMove(cluster, /*switched=*/false);
    cluster.Apply(0, PutRow("p", "c", 1, "v"));
    cluster.SetAlive({0, 1});
    EXPECT_TRUE(absl::IsUnavailable(cluster.Read(0, command, ConsistencyLevel::kQuorum).status()));
    cluster.SetAlive({0, 1, 3});
    EXPECT_EQ(Show(cluster.Read(0, command, ConsistencyLevel::kQuorum)),
              std::vector<std::string>{"p/c=v"});
    EXPECT_TRUE(cluster.HasRow(1, "p", "c"));
    EXPECT_TRUE(cluster.HasRow(kNewReplica, "p", "c"));
    // A read that has nothing to repair does not depend on the other set.
    cluster.SetAlive({0, 1});
    EXPECT_TRUE(cluster.Read(0, command, ConsistencyLevel::kQuorum).ok());
  }
}

}  // namespace
}  // namespace tholos::coordinator
