// RingStory: a simulated cluster that a test takes through ring changes, step by step.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "gtest/gtest.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {

// Keyspace t has the table `rows` with kRows rows. Node 0 must stay up.
class RingStory : public Workload {
 public:
  static constexpr int kRows = 60;
  using Level = coordinator::ConsistencyLevel;

  // `datacenters` has an entry for each node. One more machine is spare, in the first datacenter.
  RingStory(const std::vector<std::string>& datacenters, std::string replication,
            const base::SeededBugs& faults = {})
      : Workload({.seed = 3, .faults = faults, .is_scenario = true},
                 TopologyOf(datacenters, std::move(replication))) {
    EXPECT_TRUE(Start() && CreateTable("rows", "k int PRIMARY KEY"));
    Run("ALTER TABLE t.rows WITH gc_grace_seconds = 10");
    for (int k = 0; k < kRows; ++k) Run(base::StrCat("INSERT INTO t.rows (k) VALUES (", k, ")"));
    Pass(absl::Seconds(20));
    EXPECT_TRUE(Rests());
  }
  using Workload::cluster, Workload::simulation;

  static std::string Simple(int factor) {
    return base::StrCat("{'class': 'SimpleStrategy', 'replication_factor': ", factor, "}");
  }
  static std::string Spread(int dc1, int dc2) {
    return base::StrCat("{'class': 'NetworkTopologyStrategy', 'dc1': ", dc1, ", 'dc2': ", dc2, "}");
  }

  cluster::Metadata::Ptr Now() { return NewestMetadata(cluster()); }
  ring::NodeId IdOf(int n) { return MemberOf(*Now(), n).value_or(ring::NodeId()); }
  void Pass(absl::Duration time) { simulation().RunFor(time); }
  bool Until(absl::FunctionRef<bool()> condition) {
    return simulation().RunUntil(condition, absl::Minutes(2)) ==
           base::sim::Simulation::Outcome::kReached;
  }
  bool Rests() {
    const auto rests = [this] { return !Now()->ring_change.has_value() && Now()->turns.empty(); };
    for (int seconds = 0; seconds <= 100; seconds += 3) {
      for (; seconds < 100 && !rests(); ++seconds) Pass(absl::Seconds(1));
      // The other nodes hear of the end by gossip. Meanwhile, a change that evens out the shares may begin.
      Pass(absl::Seconds(3));
      if (rests()) return true;
    }
    return false;
  }
  bool AllUpAndResting() {
    return Until([this] { return cluster().AllUp(); }) && Rests();
  }

  void Run(const std::string& statement, Level level = Level::kAll) {
    const auto result = cluster().QueryAndWait(0, statement, AtLevel(level));
    EXPECT_TRUE(result.ok()) << statement << ": " << result.status();
  }
  void Alter(const std::string& replication) {
    Run("ALTER KEYSPACE t WITH replication = " + replication);
  }
  size_t Count(const std::string& table, Level level = Level::kAll) {
    const auto result = cluster().QueryAndWait(0, "SELECT * FROM " + table, AtLevel(level));
    EXPECT_TRUE(result.ok()) << result.status();
    return result.ok() ? RowsOf(*result).rows.size() : 0;
  }
  // The partitions that node n stores, whether it owns them or not. Tombstones count.
  size_t Stored(int n, const std::string& table = "rows") {
    const auto contents = cluster().Contents(n, "t", table);
    EXPECT_TRUE(contents.ok()) << contents.status();
    return contents.ok() ? data::DecodeReadResult(*contents)->partitions.size() : 0;
  }

  // Runs a task on shard 0 of machine n to its end.
  absl::Status On(int n, base::Task<absl::Status> task) {
    const auto status = std::make_shared<std::optional<absl::Status>>();
    cluster().machine(n).Spawn(Keep(std::move(task), status));
    Until([&status] { return status->has_value(); });
    return status->value_or(absl::DeadlineExceededError("the task did not end"));
  }
  absl::Status Propose(cluster::Change change) {
    return On(0, ProposeAtNode(cluster().node(0), std::move(change)));
  }

 private:
  static Topology TopologyOf(const std::vector<std::string>& datacenters, std::string replication) {
    Topology topology{.places = {},
                      .first = static_cast<int>(datacenters.size()),
                      .replication = std::move(replication)};
    for (const std::string& datacenter : datacenters) topology.places.push_back({datacenter});
    topology.places.push_back({datacenters[0]});
    return topology;
  }
  static base::Task<void> Keep(base::Task<absl::Status> task,
                               std::shared_ptr<std::optional<absl::Status>> status) {
    *status = co_await std::move(task);
  }
  static base::Task<absl::Status> ProposeAtNode(node::Node* node, cluster::Change change) {
    const base::Deadline deadline = base::Loop::Current().clock().Now() + absl::Seconds(10);
    co_return (co_await node->metadata().Propose(std::move(change), deadline)).status();
  }
};

}  // namespace tholos::sim
