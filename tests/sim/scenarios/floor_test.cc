// Clusters below the floor, whose nodes come back with this release (cluster/floor.cc).
#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "ring/features.h"
#include "tests/sim/workloads/workload_base.h"
#include "tests/sim/year/disks.h"

namespace tholos::sim {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr uint32_t kOldLevel = feature::kFloorLevel - 1;
constexpr size_t kOldRows = 20;

// Three nodes pose as a release below the floor until they are upgraded. A fourth machine is spare.
class OldCluster {
 public:
  explicit OldCluster(uint64_t seed = 3, const char* bug = "")
      : cluster({.seed = seed,
                 .places = std::vector<Place>(4),
                 .first = 3,
                 .faults = {bug},
                 .configure = [this](int n, node::NodeOptions& options) {
                   options.known_format_level = upgraded.contains(n) ? 0 : kOldLevel;
                   options.migrate_without = without;
                   options.balance_after = absl::InfiniteDuration();
                 }}) {
    for (const int n : {0, 1, 2}) cluster.Boot(n);
    EXPECT_TRUE(AllUp());
    EXPECT_TRUE(
        Run("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', "
            "'replication_factor': 3}"));
    EXPECT_TRUE(Run("CREATE TABLE t.rows (k int PRIMARY KEY)"));
    for (size_t k = 0; k < kOldRows; ++k)
      EXPECT_TRUE(Run(base::StrCat("INSERT INTO t.rows (k) VALUES (", k, ")")));
    Pass(10);
    EXPECT_EQ(Level(), kOldLevel);
  }

  void Pass(double seconds) { cluster.simulation().RunFor(absl::Seconds(seconds)); }
  bool Until(absl::FunctionRef<bool()> condition) {
    return cluster.simulation().RunUntil(condition, absl::Minutes(3)) ==
           base::sim::Simulation::Outcome::kReached;
  }
  bool AllUp() {
    return Until([this] { return cluster.AllUp(); });
  }
  bool Run(const std::string& statement) {
    return cluster.QueryAndWait(0, statement, AtLevel(coordinator::ConsistencyLevel::kAll)).ok();
  }
  bool HasAllRows() {
    const auto result = cluster.QueryAndWait(0, "SELECT k FROM t.rows",
                                             AtLevel(coordinator::ConsistencyLevel::kQuorum));
    return result.ok() && RowsOf(*result).rows.size() == kOldRows;
  }
  cluster::Metadata::Ptr Metadata() { return cluster.node(0)->metadata().metadata(); }
  uint32_t Level() { return Metadata()->FormatLevel(); }
  void StopAll() {
    for (const int n : cluster.InUse()) cluster.Kill(n);
  }
  void Upgrade(const std::vector<int>& nodes) {
    for (const int n : nodes) {
      if (cluster.machine(n).running()) cluster.Kill(n);
      upgraded.insert(n);
      cluster.Boot(n);
    }
  }
  void ExpectMigrated() {
    ASSERT_TRUE(AllUp());
    EXPECT_TRUE(Until([this] { return HasAllRows() && Level() == feature::kNewestLevel; }));
    EXPECT_THAT(cluster.errors(), IsEmpty());
  }
  // The files of a node's tables and commit logs.
  year::DirectoryCopy DataOf(int n) {
    year::DirectoryCopy files =
        year::CopyDirectory(cluster.machine(n).files().image(), cluster.DataDirectory(n));
    std::erase_if(files, [](const auto& file) {
      return !file.first.contains("/tables/") && !file.first.contains("/commitlog/");
    });
    return files;
  }

  std::set<int> upgraded;
  std::string without;
  SimCluster cluster;
};

TEST(Floor, NoNodeServesOrOpensItsDataBeforeTheLastMemberIsThere) {
  OldCluster old;
  old.StopAll();
  const year::DirectoryCopy before = old.DataOf(0);
  old.Upgrade({0, 1});
  old.Pass(120);
  EXPECT_FALSE(old.cluster.serving(0) || old.cluster.serving(1));
  EXPECT_TRUE(!before.empty() && old.DataOf(0) == before);
  EXPECT_THAT(old.cluster.machine(0).log().lines(),
              Contains(testing::AllOf(HasSubstr("waits for 10.0.0.3:7000."),
                                      HasSubstr("migrate_without"))));
  old.Upgrade({2});
  old.ExpectMigrated();
}

TEST(Floor, AMigrationSurvivesPowerLossesAtAnyMoment) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    OldCluster old(seed);
    old.StopAll();
    old.Upgrade({0, 1, 2});
    base::RandomStream random(seed);
    for (int losses = 0; losses < 6; ++losses) {
      old.Pass(random.Unit());
      const auto n = static_cast<int>(random.Below(3));
      old.cluster.PowerLoss(n);
      old.cluster.Boot(n);
    }
    old.ExpectMigrated();
  }
}

TEST(Floor, ADeadMemberIsNamedAndMayStillReturn) {
  OldCluster old;
  old.StopAll();
  old.without = "10.0.0.3";
  old.Upgrade({0, 1});
  ASSERT_TRUE(old.Until([&] { return old.cluster.serving(0) && old.HasAllRows(); }));
  EXPECT_EQ(old.Level(), feature::kFloorLevel);
  // Its own log is still below the floor, and its peers serve.
  old.without = "";
  old.Upgrade({2});
  old.ExpectMigrated();
}

TEST(Floor, AMinorityDoesNotMigrateWithoutTheOthers) {
  OldCluster old;
  old.StopAll();
  old.without = "10.0.0.2, 10.0.0.3";
  old.Upgrade({0});
  old.Pass(60);
  EXPECT_FALSE(old.cluster.serving(0));
  EXPECT_THAT(old.cluster.machine(0).log().lines(), Contains(HasSubstr("It needs a majority")));
}

TEST(Floor, AWrongNameOfADeadMemberIsRefused) {
  OldCluster old;
  old.StopAll();
  old.without = "10.0.0.9";
  old.Upgrade({0});
  old.Pass(10);
  EXPECT_THAT(old.cluster.errors(), Contains(HasSubstr("migrate_without: ")));
}

TEST(Floor, AllNodesMayComeBackAtNewAddresses) {
  OldCluster old;
  old.StopAll();
  const auto address = [](int n) { return base::Endpoint{base::StrCat("10.0.1.", n + 1), 7000}; };
  old.cluster.SetAddresses(address);
  old.cluster.Configure(
      [&](int, node::NodeOptions& options) { options.seeds = {address(0), address(1)}; });
  old.Upgrade({0, 1, 2});
  old.ExpectMigrated();
}

TEST(Floor, AnUnfinishedRingChangeGoesOnAfterTheMigration) {
  OldCluster old;
  old.cluster.Join(3);
  ASSERT_TRUE(old.Until([&] { return old.Metadata()->ring_change.has_value(); }));
  old.StopAll();
  old.Upgrade({0, 1, 2, 3});
  old.ExpectMigrated();
  EXPECT_TRUE(old.Until([&] { return !old.Metadata()->ring_change.has_value(); }));
  EXPECT_EQ(old.Metadata()->members.size(), 4);
  EXPECT_TRUE(old.HasAllRows());
}

TEST(Floor, BesideOlderPeersANodeChangesNothingAndSaysWhatToDo) {
  for (const bool seeded : {true, false}) {
    OldCluster old(3, seeded ? "older_peer_ignored" : "");
    old.cluster.Kill(2);
    ASSERT_TRUE(old.Until([&] { return old.HasAllRows(); }));
    const year::DirectoryCopy before = old.DataOf(2);
    const uint64_t members_epoch = old.Metadata()->members_epoch;
    old.Upgrade({2});
    old.Pass(0.9);
    EXPECT_TRUE(old.DataOf(2) == before);
    EXPECT_EQ(
        testing::Value(old.cluster.errors(), Contains(HasSubstr("upgrade all nodes to 0.6 first"))),
        !seeded);
    old.Pass(10);
    EXPECT_EQ(old.Metadata()->members_epoch == members_epoch, !seeded);
  }
}

TEST(Floor, ANewNodeDoesNotJoinAClusterBelowIt) {
  OldCluster old;
  old.upgraded.insert(3);
  old.cluster.Join(3);
  old.Pass(20);
  EXPECT_THAT(old.cluster.errors(),
              Contains(HasSubstr("Upgrade the cluster before this node joins")));
  EXPECT_EQ(old.Metadata()->members.size(), 3);
}

TEST(Floor, AHoldBelowItIsRefused) {
  OldCluster old;
  old.StopAll();
  base::sim::DiskImage& disk = old.cluster.machine(0).files().image();
  const std::string directory = old.cluster.DataDirectory(0);
  year::DirectoryCopy files = year::CopyDirectory(disk, directory);
  files[directory + "/hold-format-level"] = "";
  year::ReplaceDirectory(disk, directory, files);
  old.Upgrade({0});
  old.Pass(5);
  EXPECT_THAT(old.cluster.errors(), Contains(HasSubstr("tholos upgrade finalize")));
}

}  // namespace
}  // namespace tholos::sim
