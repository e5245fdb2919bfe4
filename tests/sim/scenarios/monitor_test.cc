// Statement statistics and the doctor in a simulated cluster.
#include <deque>
#include <map>

#include "base/strings.h"
#include "cql/parser.h"
#include "cql/rows.h"
#include "cql/statistics/normalize.h"
#include "cql/statistics/shard_statistics.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "rpc/verbs/report.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(NormalizedStatement, HasNoValueAndNoComment) {
  for (const auto& [text, normal] : std::map<std::string, std::string>{
           {"select V from T where k in (1, -2) and c = 'x'; -- secret",
            "SELECT v FROM t WHERE k IN (?) AND c = ?"},
           {"INSERT INTO a.\"B\" (k, m) VALUES (0xCAFE, {'a': 1.5, 'b': -NaN}) USING TTL 7",
            "INSERT INTO a.\"B\" (k, m) VALUES (?, {?}) USING TTL ?"},
           {"UPDATE t /* secret */ SET a = true, b = null, d = P1Y, e = 3h WHERE k = $$x$$",
            "UPDATE t SET a = ?, b = ?, d = ?, e = ? WHERE k = ?"},
           {"DELETE FROM t WHERE k = abcdef12-0000-4000-8000-000000000000 AND c = :c",
            "DELETE FROM t WHERE k = ? AND c = :c"}})
    EXPECT_EQ(cql::NormalizeStatement(text), normal);
  EXPECT_LE(cql::NormalizeStatement("SELECT " + std::string(1 << 20, 'a')).size(),
            cql::kNormalizedBytesMax + 3);
}

TEST(NormalizedStatement, FingerprintIgnoresOnlyValues) {
  const auto of = [](const char* where) {
    return cql::Parse(base::StrCat("SELECT v FROM t WHERE ", where))->fingerprint;
  };
  EXPECT_EQ(of("k IN (1)"), of("k in (?, 'x', 3);"));
  EXPECT_NE(of("k < 1"), of("k > 1"));
  EXPECT_NE(of("a = 1 AND b > 1"), of("b = 1 AND a > 1"));
}

TEST(Latencies, APercentileIsAtMostAQuarterTooLarge) {
  for (uint64_t micros = 4; micros < 4'000'000'000; micros += 1 + (micros / 13)) {
    cql::Latencies latencies;
    latencies.Add(micros);
    EXPECT_GT(latencies.PercentileMicros(0.5), micros);
    EXPECT_LE(latencies.PercentileMicros(0.5), micros + (micros / 4));
  }
}

class MonitoredCluster {
 public:
  explicit MonitoredCluster(uint64_t seed, const base::SeededBugs& faults = {})
      : cluster({.seed = seed, .faults = faults, .configure = [](int, node::NodeOptions& options) {
                   options.statement_statistics = true;
                 }}) {
    for (int n = 0; n < 3; ++n) cluster.Boot(n);
    EXPECT_EQ(cluster.simulation().RunUntil([this] { return cluster.AllUp(); }, absl::Minutes(2)),
              base::sim::Simulation::Outcome::kReached);
    Run("CREATE KEYSPACE m WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "3}");
    Run("CREATE TABLE m.t (k int, c int, v text, PRIMARY KEY (k, c))");
    cluster.simulation().RunFor(absl::Seconds(10));
  }
  cql::QueryResult Run(const std::string& statement, int n = 0) {
    auto result =
        cluster.QueryAndWait(n, statement, AtLevel(coordinator::ConsistencyLevel::kQuorum));
    EXPECT_TRUE(result.ok()) << result.status();
    return std::move(result).value_or(cql::QueryResult());
  }
  uint64_t Number(const std::string& statement) {
    return BigintAt(RowsOf(Run(statement)), 0, 0).value_or(0);
  }
  uint64_t Findings(const char* check) {
    return Number(base::StrCat("SELECT count(*) FROM system_views.findings WHERE check_name = '",
                               check, "'"));
  }

  SimCluster cluster;
};

TEST(ClusterViews, AddUpAllNodesAndShards) {
  MonitoredCluster world(1);
  for (int i = 0; i < 30; ++i)
    world.Run(base::StrCat("INSERT INTO m.t (k, c) VALUES (7, ", i, ")"), i % 3);
  world.Run("SELECT * FROM m.t WHERE k = 7", 1);
  EXPECT_EQ(world.Number("SELECT count(*) FROM system_views.statements"), 2);
  EXPECT_EQ(world.Number("SELECT max(calls) FROM system_views.statements"), 30);
  EXPECT_EQ(world.Number("SELECT sum(rows_read) FROM system_views.statements"), 30);
  EXPECT_EQ(
      world.Number("SELECT writes FROM system_views.hot_partitions WHERE partition_key = 'k = 7'"),
      30);
  world.cluster.simulation().RunFor(absl::Seconds(61));
  EXPECT_EQ(world.Number("SELECT count(*) FROM system_views.hot_partitions"), 0);
  EXPECT_EQ(world.Number("SELECT cast(round(sum(writes_per_second) * 5) AS bigint) FROM "
                         "system_views.metrics_history"),
            30);
  world.cluster.simulation().RunFor(absl::Hours(1));
  EXPECT_NEAR(world.Number("SELECT count(*) FROM system_views.metrics_history"), 720, 1);
}

TEST(ClusterViews, EvictedStatementsStayCountedAndFrequentOnesStay) {
  MonitoredCluster world(2);
  for (int i = 0; i < 6000; ++i)
    world.Run(base::StrCat("SELECT v AS a", i % 10 == 0 ? 0 : i, " FROM m.t WHERE k = 1"));
  EXPECT_LE(world.Number("SELECT count(*) FROM system_views.statements"), 1002);
  EXPECT_EQ(world.Number("SELECT sum(calls) FROM system_views.statements"), 6000);
  EXPECT_EQ(world.Number("SELECT calls FROM system_views.statements WHERE query = 'SELECT v AS a0 "
                         "FROM m.t WHERE k = ?'"),
            600);
}

TEST(ClusterViews, ALargePartitionIsMeasuredBeforeCompression) {
  MonitoredCluster world(3);
  for (int i = 0; i < 600; ++i)
    world.Run(base::StrCat("INSERT INTO m.t (k, c, v) VALUES (", i % 2 == 0 ? 0 : i, ", ", i, ", '",
                           std::string(10'000, 'x'), "')"));
  world.cluster.FlushAndCompact(1, true, [] {});
  world.cluster.simulation().RunFor(absl::Seconds(30));
  EXPECT_EQ(world.Number("SELECT count(*) FROM system_views.large_partitions"), 1);
  EXPECT_NEAR(
      world.Number(
          "SELECT size_bytes FROM system_views.large_partitions WHERE partition_key = 'k = 0'"),
      3e6, 3e5);
}

// The node's heartbeats arrive, and its reports do not.
bool SilentNodeIsReported(uint64_t seed, bool bug) {
  MonitoredCluster world(seed, {bug ? "silent_node_passes" : ""});
  EXPECT_EQ(world.Findings("not_checked"), 0);
  world.cluster.network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
    return sent.verb == rpc::kReportVerb && sent.from == "n2" ? absl::InfiniteDuration()
                                                              : absl::ZeroDuration();
  });
  return world.Findings("not_checked") == 1 &&
         world.Run("SELECT * FROM system_views.statements").warnings.size() == 1;
}

TEST(Doctor, ASilentNodeIsNeverAPass) {
  for (uint64_t seed = 1; seed <= 5; ++seed) EXPECT_TRUE(SilentNodeIsReported(seed, false)) << seed;
  EXPECT_FALSE(SilentNodeIsReported(1, true));
}

TEST(Doctor, ReportsAKilledNodeAtEveryMomentUntilItIsBack) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    MonitoredCluster world(seed);
    const node::Node& victim = *world.cluster.node(2);
    const std::string address = victim.cluster()->Find(victim.id())->internode.ToString();
    world.cluster.Kill(2);
    for (int second = 0; second < 30; ++second) {
      EXPECT_EQ(world.Number("SELECT count(*) FROM system_views.findings WHERE subject = '" +
                             address + "'"),
                1)
          << seed;
      world.cluster.simulation().RunFor(absl::Seconds(1));
    }
    EXPECT_THAT(world.Run("SELECT * FROM system_views.table_status").warnings,
                ElementsAre(HasSubstr("it is down")));
    EXPECT_GE(world.Number("SELECT count(*) FROM system_views.events WHERE description = '" +
                           address + " is down'"),
              1);
    world.cluster.Boot(2);
    for (int step = 0; step < 200; ++step) {
      world.Run("SELECT * FROM system_views.findings");
      world.cluster.simulation().RunFor(absl::Milliseconds(step));
    }
    EXPECT_EQ(world.Findings("node_down") + world.Findings("not_checked"), 0) << seed;
  }
}

// Ten requests a second go through the nodes that serve.
class Application {
 public:
  explicit Application(SimCluster& cluster) : cluster_(cluster) {}

  void RunFor(absl::Duration span) {
    for (int64_t left = absl::ToInt64Milliseconds(span) / 100; left > 0; --left) {
      const int n = ++sent_ % 3;
      if (cluster_.serving(n))
        cluster_.Query(n,
                       base::StrCat(sent_ % 2 == 0 ? "SELECT v FROM m.t WHERE c = 0 AND k = "
                                                   : "UPDATE m.t SET v = 'v' WHERE c = 0 AND k = ",
                                    sent_ % 101),
                       AtLevel(coordinator::ConsistencyLevel::kQuorum), absl::Seconds(2),
                       [ended = ended_, &simulation = cluster_.simulation()](const auto& result) {
                         ended->emplace_back(simulation.now(), result.ok());
                       });
      cluster_.simulation().RunFor(absl::Milliseconds(100));
    }
  }
  bool SawFailuresInTheLastMinute() {
    while (!ended_->empty() &&
           cluster_.simulation().now() - ended_->front().first > absl::Minutes(1))
      ended_->pop_front();
    return 100 * std::ranges::count(*ended_, false, &Outcome::second) > std::ssize(*ended_);
  }

 private:
  using Outcome = std::pair<base::MonotonicTime, bool>;
  SimCluster& cluster_;
  int sent_ = 0;
  std::shared_ptr<std::deque<Outcome>> ended_ = std::make_shared<std::deque<Outcome>>();
};

// The evidence of all warnings and critical findings, except that this cluster has no backup.
std::string Alarms(MonitoredCluster& world) {
  std::string alarms;
  const cql::QueryResult findings =
      world.Run("SELECT check_name, severity, evidence FROM system_views.findings");
  for (const auto& row : cql::DecodeRows(std::get<cql::RowsResult>(findings.result)))
    if (row[0] != "no_backup" && row[1] != "notice")
      base::StrAppend(&alarms, row[0].value_or(""), ": ", row[2].value_or(""), "\n");
  return alarms;
}

// Node 0, which the doctor asks, stays up.
void StartFault(SimCluster& cluster, base::RandomStream& random) {
  const double share = 0.1 * static_cast<double>(1 + random.Below(9));
  switch (random.Below(6)) {
    case 0:
      cluster.network().SetFilter([&random, share](const rpc::SimNetwork::Sent& sent) {
        return sent.verb == rpc::Verb::kWrite && random.Chance(share) ? absl::InfiniteDuration()
                                                                      : absl::ZeroDuration();
      });
      break;
    case 1:
      cluster.network().Isolate(cluster.name(static_cast<int>(random.Below(3))));
      break;
    case 2:
      for (const int n : {1, 2})
        cluster.machine(n).files().faults() = {.stalls = share / 10, .stall = absl::Seconds(3)};
      break;
    case 3:
      for (const int n : {1, 2}) cluster.machine(n).files().faults().sync_errors = share;
      break;
    case 4:
      cluster.SetLinkFaults({.loss = share / 3});
      break;
    default:
      for (const int n : {1, 2}) cluster.Kill(n);
  }
}

void EndFault(SimCluster& cluster) {
  cluster.network().SetFilter(nullptr);
  cluster.network().HealAll();
  cluster.SetLinkFaults({});
  for (const int n : {1, 2}) {
    if (std::exchange(cluster.machine(n).files().faults(), {}).sync_errors > 0) cluster.Kill(n);
    if (!cluster.machine(n).running()) cluster.Boot(n);
  }
}

struct Verdicts {
  int with_failures = 0;
  int wrongly_healthy = 0;
};

void JudgeDoctor(uint64_t seed, const base::SeededBugs& bugs, Verdicts* verdicts) {
  base::RandomStream random(seed);
  MonitoredCluster world(seed, bugs);
  Application application(world.cluster);
  application.RunFor(absl::Seconds(30));
  EXPECT_EQ(Alarms(world), "") << seed;
  StartFault(world.cluster, random);
  const uint64_t fault_steps = 1 + random.Below(15);
  for (uint64_t step = 0; step < fault_steps + 12; ++step) {
    if (step == fault_steps) EndFault(world.cluster);
    application.RunFor(absl::Seconds(5));
    if (!application.SawFailuresInTheLastMinute()) continue;
    ++verdicts->with_failures;
    if (Alarms(world).empty()) ++verdicts->wrongly_healthy;
  }
  application.RunFor(absl::Minutes(1));
  EXPECT_EQ(Alarms(world), "") << seed;
}

// --gtest_repeat goes on to further seeds.
TEST(Doctor, IsNeverContentWhileRequestsFailAndIsContentAfterRecovery) {
  static uint64_t seed = 0;
  Verdicts verdicts;
  for (int i = 0; i < 20; ++i) {
    JudgeDoctor(++seed, {}, &verdicts);
    ASSERT_EQ(verdicts.wrongly_healthy, 0) << seed;
  }
  EXPECT_GT(verdicts.with_failures, 100);
}

TEST(Doctor, OneThatIgnoresFailuresIsFoundOut) {
  Verdicts verdicts;
  for (uint64_t seed = 1; seed <= 20 && verdicts.wrongly_healthy == 0; ++seed)
    JudgeDoctor(seed, {"failures_unreported"}, &verdicts);
  EXPECT_GT(verdicts.wrongly_healthy, 0);
}

TEST(ClusterViews, HistoryAndEventsOutliveAPowerLoss) {
  MonitoredCluster world(4);
  for (int i = 0; i < 30; ++i) world.Run("INSERT INTO m.t (k, c) VALUES (1, 1)", i % 3);
  world.cluster.simulation().RunFor(absl::Seconds(70));
  for (int n = 0; n < 3; ++n) {
    world.cluster.PowerLoss(n);
    world.cluster.Boot(n);
  }
  world.cluster.simulation().RunFor(absl::Minutes(6));
  EXPECT_EQ(world.Number("SELECT cast(round(sum(writes_per_second) * 300) AS bigint) FROM "
                         "system_views.metrics_history_48h"),
            30);
  EXPECT_EQ(world.Number("SELECT count(*) FROM system_views.events WHERE kind = 'crash'"), 3);
  EXPECT_EQ(world.Number("SELECT count(*) FROM system_views.events WHERE kind = 'start'"), 6);
  EXPECT_GE(world.Number("SELECT count(*) FROM system_views.events WHERE kind = 'schema'"), 1);
}

TEST(ClusterViews, HistoryEndsAfter48Hours) {
  SimCluster cluster(
      {.places = std::vector<Place>(1),
       .shards = 1,
       .configure = [](int, node::NodeOptions& options) { options.statement_statistics = true; }});
  cluster.Boot(0);
  cluster.simulation().RunFor(absl::Hours(49));
  const auto samples = cluster.QueryAndWait(0, "SELECT * FROM system_views.metrics_history_48h");
  ASSERT_TRUE(samples.ok());
  EXPECT_NEAR(std::get<cql::RowsResult>(samples->result).row_count, 48 * 12, 1);
}

}  // namespace

}  // namespace tholos::sim
