// Scans with failed replicas, beyond their memory bounds, and beside point requests.
#include <algorithm>
#include <functional>
#include <string>

#include "base/strings.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "tests/sim/scenarios/backup_story.h"
#include "tests/sim/workloads/workload_base.h"
#include "tests/sim/year/disks.h"

namespace tholos::sim {
namespace {

using base::StrCat;
using ::testing::HasSubstr;
using ScanLevel = coordinator::ConsistencyLevel;

// Three replicas of t.rows, whose keys 0 to 59 have the value 1.
class ScanFaults : public ::testing::Test {
 protected:
  ScanFaults() {
    story_.CreateRows(3);
    story_.Insert(0, 60);
    story_.Pass(absl::Seconds(1));
  }

  // One statement for each kind of scan. The keys 0 and 1 have the value 2, and 2 is deleted.
  void ExpectChangedRows(int n) {
    const auto rows = [&](const std::string& select) {
      return story_.Rows(select + " ALLOW FILTERING", ScanLevel::kQuorum, n);
    };
    EXPECT_EQ(rows("SELECT count(*), sum(v) FROM t.rows"), "59,61");
    EXPECT_EQ(rows("SELECT v, count(*) FROM t.rows GROUP BY v"), "1,57 2,2");
    EXPECT_EQ(rows("SELECT k FROM t.rows WHERE v = 2"), "0 1");
    EXPECT_EQ(rows("SELECT k, sum(v) FROM t.rows WHERE v > 1 GROUP BY k"), "0,2 1,2");
  }
  void ChangeRows() {
    story_.Run("ALTER TABLE t.rows WITH read_repair = 'NONE'");
    story_.Insert(0, 2, 2);
    story_.Run("DELETE FROM t.rows WHERE k = 2");
    story_.Pass(absl::Seconds(1));
  }
  base::sim::DiskImage& disk(int n) { return story_.cluster().machine(n).files().image(); }

  // Flips a bit in the first data block of each SSTable of t.rows.
  void DamageBlocks(int n) {
    bool flushed = false;
    story_.cluster().FlushAndCompact(n, false, [&] { flushed = true; });
    story_.Await([&] { return flushed; });
    const std::string tables = story_.cluster().DataDirectory(n) + "/tables";
    for (const auto& [path, content] : year::CopyDirectory(disk(n), tables)) {
      if (path.starts_with(tables + "/t.rows") && path.ends_with(".sst"))
        EXPECT_TRUE(story_.cluster().machine(n).files().FlipBit(path, 40, 2));
    }
  }

  backup::MemoryStores stores_{1};
  BackupStory story_{stores_, 3};
};

TEST_F(ScanFaults, ADamagedBlockIsReadElsewhereOrFailsTheStatement) {
  ChangeRows();
  DamageBlocks(0);
  ExpectChangedRows(0);
  EXPECT_GT(story_.cluster().Counter(0, "tholos_storage_corrupt_reads_total"), 0);
  DamageBlocks(1);
  DamageBlocks(2);
  for (const char* select :
       {"SELECT count(*) FROM t.rows", "SELECT v FROM t.rows GROUP BY v ALLOW FILTERING",
        "SELECT k FROM t.rows WHERE v = 2 ALLOW FILTERING"}) {
    EXPECT_FALSE(story_.Query(select, ScanLevel::kOne, 1).ok()) << select;
  }
}

TEST_F(ScanFaults, AReplicaWithAnOldDiskDoesNotChangeResults) {
  const std::string directory = story_.cluster().DataDirectory(0);
  const year::DirectoryCopy old = year::CopyDirectory(disk(0), directory);
  ChangeRows();
  story_.cluster().Kill(0);
  year::ReplaceDirectory(disk(0), directory, old);
  story_.cluster().Boot(0);
  story_.Await([&] { return story_.cluster().AllUp(); });
  const auto contents = [&](int n) { return story_.cluster().Contents(n, "t", "rows").value(); };
  ASSERT_NE(contents(0), contents(1));
  for (int n = 0; n < 3; ++n) ExpectChangedRows(n);
}

TEST_F(ScanFaults, AFrozenReplicaIsReplaced) {
  ChangeRows();
  absl::Duration longest;
  for (const int frozen : {1, 2}) {
    story_.cluster().machine(frozen).Freeze();
    const base::MonotonicTime start = story_.cluster().simulation().now();
    ExpectChangedRows(0);
    longest = std::max(longest, story_.cluster().simulation().now() - start);
    story_.cluster().machine(frozen).Thaw();
    story_.AwaitRest();
  }
  // A statement has waited for the frozen replica, and none of the four has waited twice.
  EXPECT_GT(longest, absl::Milliseconds(500));
  EXPECT_LT(longest, absl::Milliseconds(2500));
}

// One node with one shard. Partition 0 of t.wide has 100 rows, each with a different text of 40,000 bytes.
class ScanBounds : public ::testing::Test {
 protected:
  static constexpr size_t kRows = 100;

  ScanBounds() {
    cluster_.Boot(0);
    cluster_.simulation().RunUntil([&] { return cluster_.AllUp(); }, absl::Minutes(2));
    Run("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "1}");
    Run("CREATE TABLE t.wide (k int, c int, v int, x text, PRIMARY KEY (k, c))");
    for (size_t c = 0; c < kRows; ++c) {
      Run(StrCat("INSERT INTO t.wide (k, c, v, x) VALUES (0, ", c, ", ", c, ", '", 100 + c,
                 std::string(40'000, 'x'), "')"));
    }
    Run("INSERT INTO t.wide (k, c, v) VALUES (1, 0, 0)");
  }

  void Run(const std::string& statement) { ExpectOk(cluster_.QueryAndWait(0, statement).status()); }

  absl::StatusOr<size_t> CountRows(const std::string& select, uint32_t page_size) {
    cql::QueryOptions options;
    options.page_size = page_size;
    size_t rows = 0;
    do {
      const auto result = cluster_.QueryAndWait(0, select + " ALLOW FILTERING", options);
      if (!result.ok()) return result.status();
      rows += RowsOf(*result).rows.size();
      options.paging_state = RowsOf(*result).paging_state;
    } while (!options.paging_state.empty());
    return rows;
  }
  uint64_t fallbacks() const {
    return cluster_.Counter(0, "tholos_coordinator_scan_fallbacks_total");
  }

  SimCluster cluster_{{.places = std::vector<Place>(1),
                       .shards = 1,
                       .configure = [](int, node::NodeOptions& options) {
                         options.limits.unpaged_bytes_max = 3 << 20;
                         options.engine.memory_shared = false;
                         options.engine.memtable_bytes_max = options.engine.commitlog_bytes_max =
                             32 << 20;
                         options.engine.commitlog_segment_bytes = 1 << 20;
                         options.engine.mutation_bytes_max = 64 << 10;
                       }}};
};

TEST_F(ScanBounds, TheGroupsOfOnePageMustFitIntoMemory) {
  const std::string select = "SELECT count(*) FROM t.wide GROUP BY x";
  EXPECT_EQ(CountRows(select, 30).value_or(0), kRows + 1);
  EXPECT_EQ(fallbacks(), 0);
  // The coordinator's bound is larger than that of replicas.
  EXPECT_EQ(CountRows(select, 60).value_or(0), kRows + 1);
  EXPECT_GT(fallbacks(), 0);
  EXPECT_EQ(CountRows(select + " LIMIT 30", 1000).value_or(0), 30);
  const char* const bound = "GROUP BY needs more than 3145728 bytes (unpaged_bytes_max)";
  EXPECT_THAT(CountRows(select, 1000).status().ToString(), HasSubstr(bound));
  // What aggregates and first rows hold counts too. Columns that are not selected do not.
  EXPECT_THAT(CountRows("SELECT max(x) FROM t.wide GROUP BY c", 1000).status().ToString(),
              HasSubstr(bound));
  EXPECT_THAT(CountRows("SELECT x FROM t.wide GROUP BY c", 1000).status().ToString(),
              HasSubstr(bound));
  EXPECT_EQ(CountRows("SELECT v FROM t.wide GROUP BY c", 1000).value_or(0), kRows);
  EXPECT_THAT(CountRows("SELECT v FROM t.wide GROUP BY x, x", 5).status().ToString(),
              HasSubstr("the limit is 65535"));
}

TEST_F(ScanBounds, ReplicasReturnOnlyTheColumnsThatAreUsed) {
  EXPECT_EQ(CountRows("SELECT c FROM t.wide WHERE v >= 0", 1000).value_or(0), kRows + 1);
  EXPECT_GT(cluster_.Counter(0, "tholos_coordinator_scan_steps_total"), 0);
  EXPECT_EQ(fallbacks(), 0);
  // With the texts, the partition is too large for a step.
  EXPECT_EQ(CountRows("SELECT x FROM t.wide WHERE v >= 0", 1000).value_or(0), kRows + 1);
  EXPECT_GT(fallbacks(), 0);
}

// Without a digest, a row is parsed only up to the last column that a filter or an aggregate names.
TEST_F(ScanBounds, ATombstoneCoversCellsBehindTheFilteredColumn) {
  Run("INSERT INTO t.wide (k, c, x) VALUES (2, 0, 'deleted') USING TIMESTAMP 1");
  Run("INSERT INTO t.wide (k, c, v) VALUES (2, 0, -1) USING TIMESTAMP 3");
  bool flushed = false;
  cluster_.FlushAndCompact(0, false, [&] { flushed = true; });
  cluster_.simulation().RunUntil([&] { return flushed; }, absl::Minutes(1));
  Run("DELETE FROM t.wide USING TIMESTAMP 2 WHERE k = 2");
  EXPECT_EQ(CountRows("SELECT x FROM t.wide WHERE v = -1", 10).value_or(0), 1);
  EXPECT_EQ(CountRows("SELECT x FROM t.wide WHERE v = -1 AND x LIKE 'del%'", 10).value_or(1), 0);
}

// The rows are in the memtable, so the scan never waits for the disk. It reads the clock 100 times, which makes about 25 slices.
TEST_F(ScanBounds, PointReadsAreServedWhileAStepRuns) {
  int served = 0;
  bool scanning = true;
  bool reading = true;
  const std::function<void()> read = [&] {
    cluster_.Query(0, "SELECT v FROM t.wide WHERE k = 1 AND c = 0", {}, absl::Seconds(5),
                   [&](const auto& result) {
                     served += scanning && result.ok() ? 1 : 0;
                     reading = scanning;
                     if (reading) read();
                   });
  };
  cluster_.Query(0, "SELECT count(*) FROM t.wide", {}, absl::Seconds(5), [&](const auto& result) {
    ExpectOk(result.status());
    scanning = false;
  });
  read();
  cluster_.simulation().RunUntil([&] { return !reading; }, absl::Seconds(10));
  // The number depends on the schedule, from 11 to about 25. A scan that never yields lets at most one pass.
  EXPECT_GE(served, 8);
}

}  // namespace
}  // namespace tholos::sim
