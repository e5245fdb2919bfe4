// Nodes that change their addresses, seeds that are given by name, and data directories that start anew.
#include <map>
#include <set>

#include "base/strings.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "rpc/resolver.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {
namespace {

using AddressLevel = coordinator::ConsistencyLevel;

// Three machines. The seeds are their names, and `dns` says what the names mean.
class NamedNodes final : public rpc::Resolver {
 public:
  explicit NamedNodes(uint64_t seed, const base::SeededBugs& faults = {})
      : cluster({.seed = seed,
                 .faults = faults,
                 .configure = [this](int n, node::NodeOptions& options) { Configure(n, options); },
                 .address = [this](int n) { return base::Endpoint{HostOf(n), 7000}; }}) {}

  base::Task<std::vector<std::string>> Resolve(std::string name, base::Deadline) override {
    if (!dns.contains(name)) co_return std::vector<std::string>();
    co_return std::vector{dns.at(name)};
  }
  void Publish() {
    for (int n = 0; n < 3; ++n) dns[cluster.name(n)] = HostOf(n);
  }
  void BootAll() {
    for (int n = 0; n < 3; ++n) cluster.Boot(n);
  }
  bool Until(absl::FunctionRef<bool()> condition) {
    return cluster.simulation().RunUntil(condition, absl::Minutes(2)) ==
           base::sim::Simulation::Outcome::kReached;
  }
  bool AllUp() {
    return Until([this] { return cluster.AllUp(); });
  }
  void Pass(absl::Duration time) { cluster.simulation().RunFor(time); }
  bool Run(int n, const std::string& statement, AddressLevel level = AddressLevel::kAll) {
    return cluster.QueryAndWait(n, statement, AtLevel(level)).ok();
  }
  bool MakeTable(int factor) {
    return Run(0, base::StrCat("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', "
                               "'replication_factor': ",
                               factor, "}")) &&
           Run(0, "CREATE TABLE t.rows (k int PRIMARY KEY)");
  }
  bool StartWithTable(int factor) {
    Publish();
    BootAll();
    const bool made = AllUp() && MakeTable(factor);
    Pass(absl::Seconds(10));
    return made;
  }
  size_t Count(int n, AddressLevel level) {
    const auto result = cluster.QueryAndWait(n, "SELECT * FROM t.rows", AtLevel(level));
    EXPECT_TRUE(result.ok()) << result.status();
    return result.ok() ? RowsOf(*result).rows.size() : 0;
  }

  std::vector<int> addresses = {1, 2, 3};  // the last byte, by machine
  std::map<std::string, std::string> dns;
  std::function<void(int n, node::NodeOptions&)> more_options = [](int, node::NodeOptions&) {};
  SimCluster cluster;

 private:
  std::string HostOf(int n) const { return base::StrCat("10.0.0.", addresses[n]); }
  void Configure(int n, node::NodeOptions& options) {
    options.seeds = {{"n0", 7000}, {"n1", 7000}, {"n2", 7000}};
    options.resolver = this;
    options.repair.interval = absl::InfiniteDuration();
    more_options(n, options);
  }
};

// Returns how many acknowledged writes are lost. With one replica, each needs to be on the right node.
size_t LostWhenTwoNodesSwapAddresses(uint64_t seed, bool bug) {
  NamedNodes nodes(seed, {bug ? "old_addresses_trusted" : ""});
  EXPECT_TRUE(nodes.StartWithTable(1));
  // The metadata log records one move long before the other.
  const base::MonotonicTime begin = nodes.cluster.simulation().now();
  nodes.cluster.network().SetFilter([&nodes, begin](const rpc::SimNetwork::Sent& sent) {
    const absl::Duration late = absl::Seconds(sent.from == "n0" ? 4 : 12);
    const bool lost = sent.verb == rpc::Verb::kLogPropose && !sent.answer &&
                      nodes.cluster.simulation().now() < begin + late;
    return lost ? absl::InfiniteDuration() : absl::ZeroDuration();
  });
  for (const int n : {0, 1}) nodes.cluster.Kill(n);
  std::swap(nodes.addresses[0], nodes.addresses[1]);
  for (const int n : {0, 1}) nodes.cluster.Boot(n);
  const auto acknowledged = std::make_shared<std::set<int>>();
  for (int k = 0; k < 600; ++k) {
    nodes.cluster.Query(k % 3, base::StrCat("INSERT INTO t.rows (k) VALUES (", k, ")"),
                        AtLevel(AddressLevel::kOne), absl::Seconds(1),
                        [acknowledged, k](const absl::StatusOr<cql::QueryResult>& result) {
                          if (result.ok()) acknowledged->insert(k);
                        });
    nodes.Pass(absl::Milliseconds(50));
  }
  EXPECT_TRUE(nodes.AllUp());
  nodes.Pass(absl::Seconds(20));
  EXPECT_GT(acknowledged->size(), 200);
  return std::ranges::count_if(*acknowledged, [&nodes](int k) {
    const auto found = nodes.cluster.QueryAndWait(
        2, base::StrCat("SELECT * FROM t.rows WHERE k = ", k), AtLevel(AddressLevel::kOne));
    return !found.ok() || RowsOf(*found).rows.empty();
  });
}

TEST(AddressesTest, NodesThatSwapAddressesDoNotTakeEachOthersWrites) {
  for (uint64_t seed = 1; seed <= 6; ++seed)
    EXPECT_EQ(LostWhenTwoNodesSwapAddresses(seed, false), 0) << "seed " << seed;
  EXPECT_GT(LostWhenTwoNodesSwapAddresses(1, true), 0) << "the seeded bug";
}

TEST(AddressesTest, AllNodesRestartElsewhereAndDnsIsLate) {
  NamedNodes nodes(1);
  ASSERT_TRUE(nodes.StartWithTable(3));
  ASSERT_TRUE(nodes.Run(0, "INSERT INTO t.rows (k) VALUES (1)"));
  for (int n = 0; n < 3; ++n) nodes.cluster.PowerLoss(n);
  nodes.addresses = {11, 12, 13};
  nodes.dns.clear();
  nodes.BootAll();
  nodes.Pass(absl::Minutes(3));
  EXPECT_FALSE(nodes.cluster.AllUp());
  nodes.Publish();
  ASSERT_TRUE(nodes.AllUp());
  // A node refuses reads at its new address until the metadata log has that.
  nodes.Pass(absl::Seconds(10));
  EXPECT_EQ(nodes.Count(1, AddressLevel::kAll), 1);
}

TEST(AddressesTest, ASeedThatLostItsDiskFoundsNoClusterWhileDnsHasOnlyItself) {
  for (const bool bug : {false, true}) {
    NamedNodes nodes(1);
    ASSERT_TRUE(nodes.StartWithTable(3));
    nodes.more_options = [bug](int, node::NodeOptions& options) {
      if (bug) options.faults = {"named_seeds_not_awaited"};
    };
    nodes.cluster.Retire(0);
    nodes.addresses[0] = 11;
    nodes.dns = {{"n0", "10.0.0.11"}};
    nodes.cluster.Join(0);
    nodes.Pass(absl::Minutes(3));
    EXPECT_EQ(nodes.cluster.serving(0), bug);
    EXPECT_THAT(nodes.cluster.errors(), testing::IsEmpty()) << "it waits without a limit";
  }
}

TEST(AddressesTest, ANodeThatLostItsDiskReplacesItself) {
  NamedNodes nodes(1);
  nodes.more_options = [](int, node::NodeOptions& options) { options.auto_replace = true; };
  ASSERT_TRUE(nodes.StartWithTable(3));
  ASSERT_TRUE(nodes.Run(0, "INSERT INTO t.rows (k) VALUES (1)"));
  nodes.cluster.Retire(0);
  nodes.cluster.Join(0);
  ASSERT_TRUE(nodes.AllUp());
  EXPECT_TRUE(nodes.cluster.SameContents("t", "rows"));
  EXPECT_EQ(nodes.Count(0, AddressLevel::kOne), 1);
}

TEST(AddressesTest, ANodeWithTheOnlyReplicaDoesNotReplaceItself) {
  NamedNodes nodes(1);
  nodes.more_options = [](int, node::NodeOptions& options) { options.auto_replace = true; };
  ASSERT_TRUE(nodes.StartWithTable(1));
  nodes.cluster.Retire(0);
  nodes.cluster.Join(0);
  ASSERT_TRUE(nodes.Until([&nodes] { return !nodes.cluster.errors().empty(); }));
  EXPECT_THAT(nodes.cluster.errors()[0],
              testing::HasSubstr("only replica of a part of keyspace t"));
  EXPECT_EQ(nodes.cluster.node(1)->cluster()->nodes().size(), 3);
}

TEST(AddressesTest, TheOnlySeedReplacesItself) {
  NamedNodes nodes(1);
  nodes.more_options = [](int, node::NodeOptions& options) {
    options.auto_replace = true;
    options.seeds.resize(1);
  };
  ASSERT_TRUE(nodes.StartWithTable(3));
  nodes.cluster.Retire(0);
  nodes.cluster.Join(0);
  EXPECT_TRUE(nodes.AllUp());
}

TEST(AddressesTest, ANodeWhoseSeedIsLocalhostFoundsNoCluster) {
  NamedNodes nodes(1);
  nodes.dns["localhost"] = "10.0.0.1";
  nodes.more_options = [](int, node::NodeOptions& options) {
    options.seeds = {{"localhost", 7000}};
  };
  nodes.cluster.Boot(1);
  nodes.Pass(absl::Seconds(20));
  EXPECT_FALSE(nodes.cluster.serving(1));
}

TEST(AddressesTest, ASeedMayBeListedByAddressAndByName) {
  NamedNodes nodes(1);
  nodes.dns = {{"localhost", "10.0.0.1"}, {"n0", "10.0.0.1"}};
  nodes.more_options = [](int, node::NodeOptions& options) {
    options.seeds = {{"10.0.0.1", 7000}, {"localhost", 7000}, {"n0", 7000}, {"n0", 7000}};
  };
  nodes.cluster.Boot(0);
  EXPECT_TRUE(nodes.Until([&nodes] { return nodes.cluster.serving(0); }));
}

TEST(AddressesTest, NoClusterIsFoundedWhileTwoNamesHaveOneAddress) {
  NamedNodes nodes(1);
  nodes.dns = {{"n0", "10.0.0.1"}, {"n1", "10.0.0.1"}, {"n2", "10.0.0.1"}};
  nodes.cluster.Boot(0);
  EXPECT_FALSE(nodes.Until([&nodes] { return nodes.cluster.serving(0); }));
}

// Machine 0 alone, under the name that `name` has at each start.
void RunAlone(NamedNodes& nodes, const std::string* name) {
  nodes.more_options = [name](int, node::NodeOptions& options) {
    options.seeds.clear();
    options.cluster_name = *name;
    options.may_start_fresh = true;
  };
  nodes.cluster.Boot(0);
  ASSERT_TRUE(nodes.Until([&nodes] { return nodes.cluster.serving(0); }));
}

TEST(FreshStartTest, AnUnusedNodeTakesANewNameWhereverThePowerFails) {
  int interrupted = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    NamedNodes nodes(seed);
    std::string name = "tholos";
    RunAlone(nodes, &name);
    const ring::NodeId before = nodes.cluster.node(0)->id();
    nodes.Pass(absl::Seconds(2));
    nodes.cluster.Kill(0);
    name = "orders";
    nodes.cluster.Boot(0);
    nodes.Pass(absl::Microseconds(500) * static_cast<int>(seed));
    interrupted += nodes.cluster.machine(0).files().Peek("/data/discarding").ok() ? 1 : 0;
    nodes.cluster.PowerLoss(0);
    nodes.cluster.Boot(0);
    ASSERT_TRUE(nodes.Until([&nodes] { return nodes.cluster.serving(0); }))
        << "seed " << seed << ": " << nodes.cluster.errors().front();
    EXPECT_NE(nodes.cluster.node(0)->id(), before);
    EXPECT_TRUE(nodes.MakeTable(1));
  }
  EXPECT_GT(interrupted, 0) << "the power never failed while files were deleted";
}

TEST(FreshStartTest, ANodeWithAKeyspaceRefusesANewName) {
  NamedNodes nodes(1);
  std::string name = "tholos";
  RunAlone(nodes, &name);
  ASSERT_TRUE(nodes.MakeTable(1) && nodes.Run(0, "INSERT INTO t.rows (k) VALUES (1)"));
  nodes.cluster.PowerLoss(0);
  name = "orders";
  nodes.cluster.Boot(0);
  ASSERT_TRUE(nodes.Until([&nodes] { return !nodes.cluster.errors().empty(); }));
  EXPECT_THAT(nodes.cluster.errors()[0], testing::HasSubstr("belongs to cluster \"tholos\""));
  name = "tholos";
  ASSERT_TRUE(nodes.Until([&nodes] { return nodes.cluster.serving(0); }));
  EXPECT_EQ(nodes.Count(0, AddressLevel::kOne), 1);
}

TEST(FreshStartTest, AMemberOfALargerClusterRefusesANewName) {
  NamedNodes nodes(1);
  nodes.Publish();
  nodes.BootAll();
  ASSERT_TRUE(nodes.AllUp());
  nodes.more_options = [](int, node::NodeOptions& options) {
    options.cluster_name = "orders";
    options.may_start_fresh = true;
  };
  nodes.cluster.PowerLoss(0);
  nodes.cluster.Boot(0);
  ASSERT_TRUE(nodes.Until([&nodes] { return !nodes.cluster.errors().empty(); }));
  EXPECT_THAT(nodes.cluster.errors()[0], testing::HasSubstr("belongs to cluster \"simulation\""));
}

TEST(HintsOffTest, NoHintIsStoredAndRepairBringsTheWrites) {
  for (const bool hints : {true, false}) {
    NamedNodes nodes(1);
    nodes.more_options = [hints](int, node::NodeOptions& options) {
      options.coordinator.hints.stores = hints;
      options.repair.interval = absl::Hours(24);
    };
    ASSERT_TRUE(nodes.StartWithTable(3));
    nodes.cluster.Kill(2);
    nodes.Pass(absl::Seconds(30));
    ASSERT_TRUE(nodes.Run(0, "INSERT INTO t.rows (k) VALUES (1)", AddressLevel::kQuorum));
    nodes.Pass(absl::Seconds(5));
    EXPECT_EQ(nodes.cluster.Counter(0, "tholos_hints_bytes") > 0, hints);
    nodes.cluster.Boot(2);
    ASSERT_TRUE(nodes.AllUp());
    nodes.Pass(absl::Minutes(2));
    EXPECT_TRUE(nodes.cluster.SameContents("t", "rows"));
  }
}

}  // namespace
}  // namespace tholos::sim
