// Materialized views in a simulated cluster, compared with their tables.
#include "data/schema/views.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "tests/sim/scenarios/backup_story.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {
namespace {

using ::testing::HasSubstr;

class Views : public ::testing::Test {
 protected:
  Views() {
    story.CreateRows(3);
    story.Run(
        "CREATE MATERIALIZED VIEW t.by_v AS SELECT * FROM t.rows WHERE v IS NOT NULL PRIMARY KEY "
        "(v, k)");
    EXPECT_EQ(story.Rows("SELECT * FROM t.by_v"), "");
  }
  uint64_t Total(const std::string& counter) {
    uint64_t sum = 0;
    for (const int n : story.cluster().InUse()) sum += story.cluster().Counter(n, counter);
    return sum;
  }
  data::TableId EntriesId() {
    return story.cluster().node(0)->cluster()->schema().FindView("t", "by_v")->entries->id;
  }
  // The rows of entries that node 0 stores, tombstones included.
  size_t StoredEntries() {
    const auto found = story.On(0, [&](node::Node& node) {
      return node.engine().Read({.table = EntriesId(), .bytes_limit = 1 << 30},
                                base::Deadline::Infinite());
    });
    size_t rows = 0;
    for (const data::Partition& partition : found.value().partitions) rows += partition.rows.size();
    return rows;
  }
  void Compact(const data::TableId& table) {
    for (const int n : story.cluster().InUse()) {
      ExpectOk(story.On(n, [&](node::Node& node) { return node.engine().Flush(table); }));
      ExpectOk(story.On(n, [&](node::Node& node) { return node.engine().CompactAll(table); }));
    }
  }

  backup::MemoryStores stores{1};
  BackupStory story{stores, 3};
};

std::string AnyWrite(base::RandomStream& random, int64_t now) {
  const auto small = [&random] { return std::to_string(random.Below(3)); };
  const std::string partition = " WHERE p = " + small();
  const std::string row = partition + " AND c = " + small();
  const std::string at =
      base::StrCat(" USING TIMESTAMP ", (now / 4'000'000 * 4'000'000) - random.Below(3));
  const std::string update =
      base::StrCat("UPDATE t.a", at, " AND TTL ", random.Chance(0.3) ? 3 : 0, " SET ");
  const std::vector<std::string> writes = {
      update + "v = " + small() + row,
      update + "v = " + small() + ", w = 1" + row,
      update + "v = null" + row,
      update + "w = " + small() + row,
      update + "w = null" + row,
      update + "e = e + {" + small() + "}" + row,
      update + "e = e - {" + small() + "}" + row,
      "INSERT INTO t.a (p, c) VALUES (" + small() + ", " + small() + ")" + at,
      "DELETE FROM t.a" + at + (random.Chance(0.7) ? row : partition),
      "DELETE FROM t.a" + at + partition + " AND c > " + small(),
      "UPDATE t.a SET v = " + small() + row + " IF w != 2",
      "BEGIN BATCH " + update + "v = 1 WHERE p IN (0, 1) AND c IN (1, 2); APPLY BATCH",
      "BEGIN TRANSACTION UPDATE t.a SET v = 2 WHERE p IN (1, 2) AND c = 0; COMMIT TRANSACTION"};
  return random.Chance(0.01) ? "TRUNCATE t.a" : writes[random.Below(writes.size())];
}

// Equal and reordered timestamps, TTLs, and rows that live only by a column that the view does not select are where copies drift.
TEST_F(Views, AnswerAsTheirTableAfterEveryWrite) {
  story.Run(
      "CREATE TABLE t.a (p int, c int, v int, w int, e set<int>, PRIMARY KEY (p, c)) WITH "
      "transactional_mode = 'off'");
  const std::vector<std::array<std::string, 3>> views = {
      {"p, c, v, w, e, writetime(w)", "c >= 0 AND v >= 0", "v, c, p"},
      {"p, c", "c >= 0", "c, p"},
      {"p, c, v", "p IN (0, 2) AND c > 0 AND v < 2", "(c, p), v"}};
  base::RandomStream random(1);
  for (int step = 0; step < 600; ++step) {
    story.Run(AnyWrite(random, story.Now()));
    story.Pass(absl::Microseconds(1'100'000 - (story.Now() % 1'000'000)));
    for (size_t i = 0; i < views.size() && step >= 30; ++i) {
      const auto& [columns, filter, key] = views[i];
      if (step == 30)
        story.Run(base::StrCat("CREATE MATERIALIZED VIEW t.v", i, " AS SELECT ",
                               i == 0 ? "*" : columns, " FROM t.a WHERE ", filter, " PRIMARY KEY (",
                               key, ")"));
      ASSERT_EQ(story.Rows(base::StrCat("SELECT ", columns, " FROM t.v", i)),
                story.Rows(base::StrCat("SELECT ", columns, " FROM t.a WHERE ", filter,
                                        " ALLOW FILTERING")))
          << "view " << i << ", step " << step;
    }
  }
  EXPECT_GT(Total("tholos_view_cleaned_entries_total"), 100);
  EXPECT_EQ(Total("tholos_view_restored_entries_total"), 0);
}

TEST_F(Views, LimitsAndAggregatesCountNoStaleEntries) {
  // The greatest value wins a tie, and the table keeps no trace of the others, so nothing is cleaned.
  const std::string tie = base::StrCat("UPDATE t.rows USING TIMESTAMP ", story.Now(), " SET v = ");
  for (const auto& [first, count, v] : {std::array{0, 60, 1}, {0, 25, 2}, {30, 30, 3}, {0, 25, 4}})
    for (int k = first; k < first + count; ++k) story.Run(base::StrCat(tie, v, " WHERE k = ", k));
  EXPECT_EQ(story.Rows("SELECT k FROM t.by_v WHERE v = 1 LIMIT 2"), "25 26");
  EXPECT_EQ(story.Rows("SELECT k FROM t.by_v WHERE v = 1 ORDER BY k DESC LIMIT 1"), "29");
  EXPECT_EQ(story.Rows("SELECT k FROM t.by_v WHERE v IN (1, 2, 3) PER PARTITION LIMIT 2"),
            "25 26 30 31");
  EXPECT_EQ(story.Rows("SELECT DISTINCT v FROM t.by_v"), "1 3 4");
  EXPECT_EQ(story.Rows("SELECT v, count(*) FROM t.by_v GROUP BY v"), "1,5 3,30 4,25");
  EXPECT_EQ(story.Rows("SELECT count(*) FROM t.by_v WHERE token(v) = token(3)"), "30");
  EXPECT_EQ(story.Rows("SELECT v FROM t.by_v WHERE k = 3 ALLOW FILTERING"), "4");
}

TEST_F(Views, HoldOddKeysAndLargeRows) {
  story.Run("CREATE TABLE t.a (k decimal PRIMARY KEY, v text, w text)");
  story.Run(
      "CREATE MATERIALIZED VIEW t.b AS SELECT * FROM t.a WHERE v IS NOT NULL PRIMARY KEY (v, k)");
  const std::string large = "'" + std::string(12'000, 'x') + "'";
  for (const char* k : {"1.50", "2", "300"})
    story.Run(base::StrCat("UPDATE t.a SET v = 'a', w = ", large, " WHERE k = ", k));
  story.Run("UPDATE t.a SET v = '' WHERE k = 4");
  EXPECT_EQ(story.Rows("SELECT count(w) FROM t.b WHERE v IN ('a', 'b')"), "3");

  story.Run("UPDATE t.a SET v = 'b' WHERE k = 1.50", BackupStory::Level::kAll);
  EXPECT_EQ(story.Rows("SELECT v FROM t.b"), " a a b");
  story.Pass(absl::Seconds(1));
  EXPECT_EQ(Total("tholos_view_cleaned_entries_total"), 1);
}

TEST_F(Views, ReadManyRowsUnderALongKeyInParts) {
  story.Run("CREATE TABLE t.a (k text, c int, PRIMARY KEY (k, c))");
  for (int c = 0; c < 200; ++c)
    story.Run(
        base::StrCat("INSERT INTO t.a (k, c) VALUES ('", std::string(4000, 'x'), "', ", c, ")"));
  story.Run(
      "CREATE MATERIALIZED VIEW t.b AS SELECT * FROM t.a WHERE c >= 0 PRIMARY KEY (k, c) WITH "
      "CLUSTERING ORDER BY (c DESC)");
  EXPECT_EQ(story.Rows("SELECT count(*), sum(c) FROM t.b"), "200,19900");
}

TEST_F(Views, ShowAnOldTimestampAfterTheTableHasPurgedItsDeletion) {
  story.Run("ALTER TABLE t.rows WITH tombstone_gc = {'mode': 'immediate'}");
  story.Run("UPDATE t.rows USING TIMESTAMP 5 SET v = 1 WHERE k = 1");
  story.Run("DELETE FROM t.rows USING TIMESTAMP 6 WHERE k = 1");
  story.Pass(absl::Minutes(31));
  ASSERT_EQ(Total("tholos_view_cleaned_entries_total"), 1);
  Compact(story.cluster().node(0)->cluster()->schema().FindTable("t", "rows")->id);
  story.Run("UPDATE t.rows USING TIMESTAMP 5 SET v = 1 WHERE k = 1");
  EXPECT_EQ(story.Rows("SELECT k FROM t.by_v"), "1");
}

TEST_F(Views, LoseStaleEntriesThatNobodyReads) {
  for (const int status : {1, 2, 3}) story.Insert(0, 100, status);
  story.Run("DELETE FROM t.rows WHERE k = 0");
  story.Run("UPDATE t.rows USING TTL 60 SET v = 9 WHERE k = 1");
  // Of these two the table keeps no trace of the first.

  const std::string tie = base::StrCat("UPDATE t.rows USING TIMESTAMP ", story.Now(), " SET v = ");
  for (const char* v : {"4", "5"}) story.Run(tie + v + " WHERE k = 2");
  story.Pass(absl::Minutes(12));
  Compact(EntriesId());
  EXPECT_EQ(StoredEntries(), 99);
  story.Pass(absl::Minutes(72));
  Compact(EntriesId());
  EXPECT_EQ(StoredEntries(), 98);
  EXPECT_EQ(story.Totals("t.by_v"), "98,296");
}

TEST_F(Views, OfAQueueStaySmall) {
  story.Run("ALTER TABLE t.rows WITH gc_grace_seconds = 0");
  for (int first = 0; first < 2000; first += 20) {
    story.Insert(first, 20, 1);
    ASSERT_EQ(story.Rows("SELECT count(*) FROM t.by_v WHERE v = 1"), "20");
    story.Insert(first, 20, 2);
    story.Pass(absl::Seconds(1));
  }
  EXPECT_LT(Total("tholos_view_stale_entries_total"), 2200);
  EXPECT_LT(StoredEntries(), 3000);
}

TEST_F(Views, GetNoPurgedEntriesBackFromReads) {
  for (const int status : {1, 2}) story.Insert(0, 50, status);
  story.Pass(absl::Minutes(12));
  ExpectOk(story.On(0, [&](node::Node& node) { return node.engine().Flush(EntriesId()); }));
  ExpectOk(story.On(0, [&](node::Node& node) { return node.engine().CompactAll(EntriesId()); }));
  EXPECT_EQ(story.Rows("SELECT k FROM t.by_v WHERE v = 1", BackupStory::Level::kAll), "");
  EXPECT_EQ(StoredEntries(), 50);
}

TEST_F(Views, GetLostEntriesBack) {
  story.Insert(0, 50);
  story.Pass(absl::Seconds(1));
  for (const int n : story.cluster().InUse())
    ExpectOk(story.On(n, [&](node::Node& node) {
      return node.engine().DropRanges(EntriesId(), {data::TokenRange()});
    }));
  story.Pass(absl::Minutes(11));
  EXPECT_EQ(story.Totals("t.by_v"), "50,50");
  EXPECT_EQ(Total("tholos_view_restored_entries_total"), 50);
}

TEST_F(Views, AreWholeAfterEveryKindOfRestore) {
  using Restore = BackupStory::Restore;
  story.Insert(0, 50);
  ExpectOk(story.BackUp());
  story.Run(
      "CREATE MATERIALIZED VIEW t.later AS SELECT * FROM t.rows WHERE v > 0 PRIMARY KEY (k, v)");
  story.Run("TRUNCATE t.rows");
  story.Insert(40, 20, 2);
  ExpectOk(story.RestoreTables({.names = {"t"}, .mode = Restore::Mode::kMerge}));
  EXPECT_EQ(story.Totals("t.by_v"), "60,80");
  ExpectOk(story.RestoreTables({.names = {"t"}, .mode = Restore::Mode::kReplace}));
  ExpectOk(story.RestoreTables({.names = {"t.rows"}, .as = "t.copy"}));
  for (const char* view : {"t.by_v", "t.later", "t.copy_by_v"})
    EXPECT_EQ(story.Totals(view), "50,50");
  story.Run("DROP KEYSPACE t");
  ExpectOk(story.RestoreTables({.from = Restore::From::kSnapshots, .names = {"t"}}));
  EXPECT_EQ(story.Totals("t.later"), "50,50");
}

TEST_F(Views, ResumeTheirBuildAndRefuseReadsUntilItEnds) {
  story.Insert(0, 3000);
  story.cluster().network().SetFilter([](const auto& sent) {
    return absl::Milliseconds(sent.verb == rpc::Verb::kReplayWrite ? 500 : 0);
  });
  story.Run("CREATE MATERIALIZED VIEW t.b AS SELECT * FROM t.rows WHERE v > 0 PRIMARY KEY (k, v)");
  story.Await([this] {
    return !story.cluster()
                .node(0)
                ->cluster()
                ->schema()
                .FindView("t", "b")
                ->build.done_tokens.empty();
  });
  for (const int n : story.cluster().InUse()) story.cluster().PowerLoss(n);
  story.cluster().network().SetFilter([](const auto& sent) {
    return sent.verb == rpc::Verb::kReplayWrite ? absl::InfiniteDuration() : absl::ZeroDuration();
  });
  for (const int n : {0, 1}) story.cluster().Boot(n);
  story.Pass(absl::Seconds(40));
  EXPECT_THAT(story.Rows("SELECT * FROM t.b"),
              ::testing::ContainsRegex("not complete yet .[1-9].*waits: .*EACH_QUORUM"));
  const std::string status =
      "SELECT status FROM system_distributed.view_build_status WHERE keyspace_name = 't' AND "
      "view_name = 'b'";
  EXPECT_EQ(story.Rows(status), "STARTED STARTED STARTED");
  story.cluster().network().SetFilter(nullptr);
  story.Boot(2);
  story.Pass(absl::Seconds(20));
  EXPECT_EQ(story.Totals("t.b"), "3000,3000");
  EXPECT_EQ(story.Rows(status), "SUCCESS SUCCESS SUCCESS");
}

TEST(ViewPages, EndEarlyWhileMemoryIsScarceAndLoseNoRow) {
  // A statement reserves its rows after each page of the view.
  struct PageCounter final : cql::ResultReceiver {
    absl::Status Reserve(size_t /*bytes*/) override {
      ++pages;
      return absl::OkStatus();
    }
    int pages = 0;
  };
  constexpr size_t kRows = 400;
  for (const bool scarce : {false, true}) {
    SimCluster cluster({.places = std::vector<Place>(1),
                        .shards = 1,
                        .configure = [scarce](int, node::NodeOptions& options) {
                          if (scarce) options.coordinator.in_flight_bytes_max = 1 << 20;
                        }});
    cluster.Boot(0);
    cluster.simulation().RunUntil([&] { return cluster.AllUp(); }, absl::Minutes(2));
    const auto run = [&](const std::string& statement) {
      ExpectOk(cluster.QueryAndWait(0, statement).status());
    };
    run("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "1}");
    run("CREATE TABLE t.a (k bigint PRIMARY KEY, v int, x text)");
    run("CREATE MATERIALIZED VIEW t.b AS SELECT * FROM t.a WHERE v IS NOT NULL PRIMARY KEY (v, k)");
    for (size_t k = 0; k < kRows; ++k)
      run(base::StrCat("INSERT INTO t.a (k, v, x) VALUES (", k, ", 1, '", std::string(2000, 'x'),
                       "')"));
    PageCounter counter;
    const auto result =
        cluster.QueryAndWait(0, "SELECT k, x FROM t.b WHERE v = 1", {.receiver = &counter});
    ASSERT_TRUE(result.ok()) << result.status();
    const Rows rows = RowsOf(*result);
    ASSERT_EQ(rows.rows.size(), kRows);
    for (size_t k = 0; k < kRows; ++k) EXPECT_EQ(BigintAt(rows, k, 0), k);
    EXPECT_EQ(counter.pages > 1, scarce) << counter.pages;
  }
}

}  // namespace
}  // namespace tholos::sim
