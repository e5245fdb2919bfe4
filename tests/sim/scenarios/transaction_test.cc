// Transactions in a simulated cluster.
#include <map>
#include <set>

#include "base/strings.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/story.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {
namespace {

constexpr uint64_t kItems = 30;

// Each order stores the stock that its buyer saw. A buyer retries with its request id until it has a result.
class Sale {
 public:
  explicit Sale(uint64_t seed) : cluster({.seed = seed}), random(seed) {}

  bool Until(absl::FunctionRef<bool()> condition) {
    return cluster.simulation().RunUntil(condition, absl::Minutes(10)) ==
           base::sim::Simulation::Outcome::kReached;
  }
  Rows Run(const std::string& statement) {
    const auto result =
        cluster.QueryAndWait(0, statement, AtLevel(coordinator::ConsistencyLevel::kQuorum));
    EXPECT_TRUE(result.ok()) << result.status();
    return result.ok() && std::holds_alternative<cql::RowsResult>(result->result) ? RowsOf(*result)
                                                                                  : Rows();
  }
  void Buy(uint64_t buyer) {
    const int n = static_cast<int>(random.Below(3));
    if (results.contains(buyer) || !cluster.serving(n)) return;
    base::RandomStream id(buyer);
    cql::QueryOptions options = AtLevel(coordinator::ConsistencyLevel::kQuorum);
    options.request_id = base::Uuid::Random(id);
    cluster.Query(n,
                  base::StrCat("BEGIN TRANSACTION LET item = (SELECT stock FROM s.t WHERE k = 1); "
                               "SELECT item.stock; IF item.stock > 0 THEN UPDATE s.t SET stock -= "
                               "1 WHERE k = 1; INSERT INTO s.t (k, buyer, saw) VALUES (1, ",
                               buyer, ", item.stock); END IF COMMIT TRANSACTION"),
                  options, absl::Seconds(1), [this, buyer](const auto& result) {
                    if (result.ok()) results.emplace(buyer, RowsOf(*result));
                  });
  }

  std::multimap<uint64_t, Rows> results;
  SimCluster cluster;
  base::RandomStream random;
};

void CheckSale(uint64_t seed) {
  Sale sale(seed);
  for (int n = 0; n < 3; ++n) sale.cluster.Boot(n);
  ASSERT_TRUE(sale.Until([&] { return sale.cluster.AllUp(); }));
  sale.Run(
      "CREATE KEYSPACE s WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}");
  sale.Run(
      "CREATE TABLE s.t (k int, buyer bigint, saw bigint, stock bigint STATIC, PRIMARY KEY (k, "
      "buyer))");
  sale.Run(base::StrCat("BEGIN TRANSACTION UPDATE s.t SET stock = ", kItems,
                        " WHERE k = 1; COMMIT TRANSACTION"));
  for (uint64_t step = 0; step < 200; ++step) {
    if (step == seed % 20) sale.cluster.PowerLoss(2);
    if (step == 25) sale.cluster.Boot(2);
    for (uint64_t buyer = 0; buyer < std::min<uint64_t>(2 * step, 50); ++buyer) sale.Buy(buyer);
    sale.cluster.simulation().RunFor(absl::Milliseconds(step < 20 ? 3 : 200));
  }
  const Rows orders =
      sale.Run("BEGIN TRANSACTION SELECT buyer, saw FROM s.t WHERE k = 1; COMMIT TRANSACTION");
  std::map<uint64_t, uint64_t> saw;
  std::set<uint64_t> items;
  for (size_t i = 0; i < orders.rows.size(); ++i)
    items.insert(saw[BigintAt(orders, i, 0).value_or(0)] = BigintAt(orders, i, 1).value_or(0));
  EXPECT_EQ(saw.size(), kItems);
  EXPECT_EQ(items.size(), kItems);
  EXPECT_GE(sale.results.size(), 50);
  for (const auto& [buyer, result] : sale.results) {
    EXPECT_EQ(result.rows[0][0], data::EncodeBoolean(saw.contains(buyer))) << buyer;
    if (const auto stock = BigintAt(result, 0, 1))
      EXPECT_EQ(*stock, saw.contains(buyer) ? saw[buyer] : 0) << buyer;
  }
}

// Node 0 gets its first lock on one replica only, and node 1 supersedes it. Node 0 then locks again and commits, and node 1
// comes back before the writes arrive. Returns whether both increments have counted, on each of several keys.
bool SurvivesARelockedAnchor(base::SeededBugs faults) {
  CqlStory story(6, 3, {.seed = 3, .faults = faults});
  EXPECT_TRUE(story.Start() && story.CreateTable("a", "k int PRIMARY KEY, v bigint"));
  // A transaction over two keyspaces locks in order, where the anchor may take a second ballot.
  story.Execute(
      "CREATE KEYSPACE u WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}");
  story.Execute("CREATE TABLE u.a (k int PRIMARY KEY, v bigint)");
  for (int k = 0; k < 40; ++k) {
    const std::string where = base::StrCat(" WHERE k = ", k);
    const auto to_both = [&where](std::string_view assignment) {
      return base::StrCat("BEGIN TRANSACTION UPDATE t.a SET ", assignment, where,
                          "; UPDATE u.a SET ", assignment, where, "; COMMIT TRANSACTION");
    };
    const std::string increment = to_both("v += 1");
    story.Execute(to_both("v = 0"));
    story.simulation().RunFor(absl::Seconds(1));
    std::vector<std::string> acceptors;
    bool superseded = false;
    story.cluster().network().SetFilter([&](const rpc::SimNetwork::Sent& sent) {
      const auto is = [&](int n, rpc::Verb verb) {
        return !sent.answer && sent.from == story.cluster().name(n) && sent.verb == verb;
      };
      if (is(0, rpc::Verb::kAccept) && acceptors.size() < 3) {
        acceptors.push_back(sent.to);
        return absl::Milliseconds(acceptors.size() == 1 ? 0 : 400);
      }
      superseded |= is(1, rpc::Verb::kAccept);
      if (is(1, rpc::Verb::kPrepare) &&
          (superseded || (!acceptors.empty() && sent.to == acceptors.back())))
        return absl::Milliseconds(200);
      return absl::Seconds(is(0, rpc::Verb::kWrite) ? 2 : 0);
    });
    uint64_t applied = 0;
    for (const int n : {0, 1}) {
      story.cluster().Query(n, increment, {}, absl::Seconds(5),
                            [&](const auto& result) { applied += result.ok() ? 1 : 0; });
      story.simulation().RunFor(absl::Milliseconds(n == 0 ? 20 : 6000));
    }
    story.cluster().network().SetFilter(nullptr);
    for (const char* table : {"t.a", "u.a"})
      if (story.Numbers(2, base::StrCat("SELECT v FROM ", table, where)).at(0) < applied)
        return false;
  }
  return true;
}

TEST(Transactions, AWaiterDoesNotPassAnAnchorThatWasLockedAgain) {
  EXPECT_FALSE(SurvivesARelockedAnchor({"relocked_anchor_passed"}));
  EXPECT_TRUE(SurvivesARelockedAnchor({}));
}

// Node 0, whose clock is ahead, increments two partitions, and its first three messages of a kind are late. Meanwhile node 1
// increments one of the partitions. Returns whether both increments have counted, on each of several pairs of keys.
bool SurvivesLateMessages(rpc::Verb verb, base::SeededBugs faults) {
  CqlStory story(6, 3, {.seed = 3, .faults = faults});
  EXPECT_TRUE(story.Start() && story.CreateTable("a", "k int PRIMARY KEY, v bigint"));
  for (int k = 0; k < 60; k += 2) {
    const std::string both = base::StrCat(" WHERE k IN (", k, ", ", k + 1, ")");
    const std::string one = base::StrCat(" WHERE k = ", k);
    story.Execute("UPDATE t.a SET v = 0" + both);
    int late = 3;
    story.cluster().network().SetFilter([&](const rpc::SimNetwork::Sent& sent) {
      const bool counts = !sent.answer && sent.from == story.cluster().name(0) && sent.verb == verb;
      return absl::Milliseconds(counts && late-- > 0 ? 700 : 0);
    });
    story.cluster().wall_clocks().Step(0, absl::Seconds(2));
    for (const int n : {0, 1}) {
      story.cluster().Query(n,
                            "BEGIN TRANSACTION UPDATE t.a SET v += 1" + (n == 0 ? both : one) +
                                "; COMMIT TRANSACTION",
                            {}, absl::Seconds(5), [](const auto& result) {
                              EXPECT_EQ(result.status(), absl::OkStatus());
                            });
      story.simulation().RunFor(absl::Milliseconds(n == 0 ? 20 : 6000));
    }
    for (int n = 1; n < 6; ++n) story.cluster().wall_clocks().Step(n, absl::Seconds(2));
    story.cluster().network().SetFilter(nullptr);
    if (story.Numbers(2, "SELECT v FROM t.a" + one).at(0) != 2) return false;
  }
  return true;
}

TEST(Transactions, AnAnchorThatIsLockedAfterAnotherLockWasPassedDoesNotCount) {
  EXPECT_FALSE(SurvivesLateMessages(rpc::Verb::kPrepare, {"late_anchor_not_fenced"}));
  EXPECT_FALSE(SurvivesLateMessages(rpc::Verb::kPrepare, {"second_anchor_ballot_kept"}));
  EXPECT_TRUE(SurvivesLateMessages(rpc::Verb::kPrepare, {}));
}

TEST(Transactions, ACommitWithoutAPrepareRoundDoesNotUndoAnAbort) {
  EXPECT_FALSE(SurvivesLateMessages(rpc::Verb::kBatchStore, {"commit_skips_ballots"}));
  EXPECT_TRUE(SurvivesLateMessages(rpc::Verb::kBatchStore, {}));
}

class RunningSale : public testing::Test, public Sale {
 protected:
  RunningSale() : Sale(1) {
    for (int n = 0; n < 3; ++n) cluster.Boot(n);
    EXPECT_TRUE(Until([this] { return cluster.AllUp(); }));
    Run("CREATE KEYSPACE s WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "3}");
    Run("CREATE TABLE s.t (k int, c bigint, v bigint, PRIMARY KEY (k, c))");
    Run("BEGIN TRANSACTION UPDATE s.t SET v = 0 WHERE k IN (1, 2) AND c = 0; COMMIT TRANSACTION");
    cluster.simulation().RunFor(absl::Seconds(10));
  }
  using Sale::Run;

  // Sends one every 10 ms, through nodes 0 and 1. Returns how many have succeeded within `timeout`.
  int Succeeding(int count, absl::FunctionRef<std::string(int)> body,
                 absl::Duration timeout = absl::Seconds(1)) {
    int succeeded = 0;
    for (int i = 0; i < count; ++i) {
      cluster.Query(i % 2, "BEGIN TRANSACTION " + body(i) + " COMMIT TRANSACTION",
                    AtLevel(coordinator::ConsistencyLevel::kQuorum), timeout,
                    [&succeeded](const auto& result) {
                      EXPECT_EQ(result.status(), absl::OkStatus());
                      succeeded += result.ok() ? 1 : 0;
                    });
      if (i % 2 == 1) cluster.simulation().RunFor(absl::Milliseconds(20));
    }
    cluster.simulation().RunFor(timeout + absl::Seconds(1));
    return succeeded;
  }
};

TEST_F(RunningSale, ReadersOfOneRowDoNotWaitForEachOther) {
  cluster.SetLinkFaults({.delay_min = absl::Milliseconds(5)});
  EXPECT_EQ(Succeeding(200,
                       [](int i) {
                         return base::StrCat(
                             "LET r = (SELECT v FROM s.t WHERE k = 1 AND c = 0); UPDATE s.t SET v "
                             "= r.v WHERE c = 0 AND k = ",
                             10 + i, ";");
                       }),
            200);
}

TEST_F(RunningSale, TakesThreeRoundTripsForAnyNumberOfPartitions) {
  cluster.network().SetFilter([](const auto&) { return absl::Milliseconds(40); });
  for (const int partitions : {3, 30}) {
    std::string keys = "0";
    for (int k = 1; k < partitions; ++k) base::StrAppend(&keys, ", ", k);
    bool done = false;
    cluster.Query(0,
                  "BEGIN TRANSACTION UPDATE s.t SET v = 1 WHERE c = 0 AND k IN (" + keys +
                      "); COMMIT TRANSACTION",
                  AtLevel(coordinator::ConsistencyLevel::kQuorum), absl::Seconds(5),
                  [&done](const auto& result) { done = result.ok(); });
    int milliseconds = 0;
    for (; !done && milliseconds < 5000; ++milliseconds)
      cluster.simulation().RunFor(absl::Milliseconds(1));
    EXPECT_EQ(milliseconds / 80, 3) << partitions << " partitions took " << milliseconds << " ms";
    cluster.simulation().RunFor(absl::Seconds(6));
  }
}

TEST_F(RunningSale, ReadingWritesNothingToDisk) {
  const auto read = [](int i) {
    return base::StrCat("SELECT v FROM s.t WHERE k IN (1, ", 1 + (i % 3), ");");
  };
  EXPECT_EQ(Succeeding(6, read), 6);
  const auto syncs = [this] { return cluster.Counter(2, "tholos_commitlog_syncs_total"); };
  const uint64_t first = syncs();
  EXPECT_GT(first, 0);
  EXPECT_EQ(Succeeding(400, read), 400);
  EXPECT_EQ(syncs(), first);
}

TEST_F(RunningSale, ASilentReplicaCostsNoTimeout) {
  cluster.machine(2).Freeze();
  EXPECT_EQ(
      Succeeding(20, [](int) { return "UPDATE s.t SET v += 1 WHERE k IN (1, 2) AND c = 0;"; }), 20);
}

// The readers arrive as fast as they are served, so they queue. They get a request's default timeout.
TEST_F(RunningSale, ALimitFindsItsRowBehindThoseThatAreDeletedMeanwhile) {
  for (int c = 1; c <= 400; ++c) Run(base::StrCat("INSERT INTO s.t (k, c) VALUES (1, ", c, ")"));
  EXPECT_EQ(Succeeding(
                100,
                [](int i) {
                  return i % 2 == 0
                             ? base::StrCat("DELETE FROM s.t WHERE k = 1 AND c IN (", 2 * i, ", ",
                                            (2 * i) + 1, ", ", (2 * i) + 2, ", ", (2 * i) + 3, ");")
                             : "LET r = (SELECT c FROM s.t WHERE k = 1 LIMIT 1); IF r IS NOT NULL "
                               "THEN UPDATE s.t SET v += 1 WHERE k = 2 AND c = 0; END IF";
                },
                absl::Seconds(10)),
            100);
  EXPECT_EQ(BigintAt(Run("SELECT v FROM s.t WHERE k = 2"), 0, 0), 50);
}

// The first rows are deleted after the read that finds where the LIMIT ends, and before the transaction reads them.
TEST(Transactions, ALimitReadsAgainIfItsRowsAreGone) {
  for (const bool seeded : {false, true}) {
    CqlStory story(3, 3, {.seed = 3, .faults = {seeded ? "narrow_read_trusted" : ""}});
    ASSERT_TRUE(story.Start() &&
                story.CreateTable("q", "k int, c bigint, v int, PRIMARY KEY (k, c)"));
    ASSERT_TRUE(story
                    .Run(0,
                         "BEGIN TRANSACTION UPDATE t.q SET v = 0 WHERE k = 1 AND c IN (1, 2, 3, 4, "
                         "5, 6, 7); COMMIT TRANSACTION")
                    .ok());
    story.simulation().RunFor(absl::Seconds(5));
    story.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      return absl::Milliseconds(sent.verb == rpc::Verb::kPrepare ? 400 : 0);
    });
    size_t rows = 2;
    story.cluster().Query(
        0, "BEGIN TRANSACTION SELECT c FROM t.q WHERE k = 1 LIMIT 1; COMMIT TRANSACTION",
        AtLevel(coordinator::ConsistencyLevel::kQuorum), absl::Seconds(9),
        [&rows](const auto& result) { rows = RowsOf(result.value()).rows.size(); });
    story.simulation().RunFor(absl::Milliseconds(100));
    ASSERT_TRUE(story.Run(1, "DELETE FROM t.q WHERE k = 1 AND c < 7").ok());
    story.simulation().RunFor(absl::Seconds(10));
    EXPECT_EQ(rows, seeded ? 0 : 1);
  }
}

TEST(Transactions, EachItemIsSoldOnceThroughRetriesAndAPowerLoss) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    CheckSale(seed);
  }
}

}  // namespace

}  // namespace tholos::sim
