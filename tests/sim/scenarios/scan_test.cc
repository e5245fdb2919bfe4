// Filters, groups and aggregates that replicas compute equal those over the rows of an ordinary read,
// also where the replicas differ. So do the results of point reads and index queries.
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/strings.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "tests/sim/scenarios/backup_story.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {
namespace {

using base::StrCat;
using ScanRows = std::vector<std::vector<data::Value>>;

// Three replicas without hints, of which each misses a third of the writes.
class DivergedScans {
 public:
  DivergedScans(uint64_t seed, std::string_view bug)
      : cluster_(OptionsOf(seed, bug)), random_(cluster_.simulation().Stream("scans")) {
    for (int n = 0; n < 3; ++n) cluster_.Boot(n);
    AwaitAllUp();
    const char* repair = seed % 2 == 0 ? "'BLOCKING'" : "'NONE'";
    Run(0,
        "CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "3}");
    Run(0, StrCat("CREATE TABLE t.r (k int, c int, s int static, v bigint, d double, x text, "
                  "m set<int>, PRIMARY KEY (k, c)) WITH read_repair = ",
                  repair));
    Run(0, StrCat("CREATE TABLE t.n (k int, c int, v counter, PRIMARY KEY (k, c)) "
                  "WITH read_repair = ",
                  repair));
  }

  void Run(int n, const std::string& statement) {
    const auto result = cluster_.QueryAndWait(n, statement, AtLevel(kQuorum));
    EXPECT_TRUE(result.ok()) << statement << ": " << result.status();
  }

  template <typename Writes>
  void Without(int down, Writes writes) {
    diverged_ = true;
    cluster_.Kill(down);
    cluster_.simulation().RunFor(absl::Seconds(20));
    writes((down + 1) % 3);
    cluster_.Boot(down);
    AwaitAllUp();
  }

  void WriteAtRandom(int n, int count, int partitions) {
    for (int i = 0; i < count; ++i) {
      Run(n, RandomWrite(Below(partitions)));
      if (Below(25) == 0) cluster_.FlushAndCompact(Below(3), Below(4) == 0, [] {});
    }
    // A QUORUM write is acknowledged before the third replica has it.
    cluster_.simulation().RunFor(absl::Seconds(2));
  }

  // The number of statements whose two results differ.
  int Differences(int statements) {
    int differences = 0;
    for (int i = 0; i < statements; ++i) {
      const int kind = Below(4);
      const bool differs = kind == 0   ? RowsDiffer()
                           : kind == 1 ? ValueGroupsDiffer()
                                       : RandomAggregatesDiffer();
      differences += differs ? 1 : 0;
    }
    return differences;
  }

  // An aggregate of a key column keeps a statement from being computed by the replicas.
  bool Differs(const std::string& selectors, const std::string& rest) {
    const cql::QueryOptions options = RandomOptions();
    const ScanRows scanned = AllPages(StrCat("SELECT ", selectors, rest), options);
    ScanRows read = AllPages(StrCat("SELECT ", selectors, ", max(k)", Unfiltered(rest)), options);
    for (auto& row : read) row.pop_back();
    return scanned != read;
  }

  // PER PARTITION LIMIT keeps a read of one row off the short path. Either read may come first, and repair the row.
  int DifferentPointReads(int statements) {
    const std::vector<std::string> selects = {"SELECT * FROM t.r", "SELECT c FROM t.r",
                                              "SELECT m, s, k, s FROM t.r",
                                              "SELECT x, s, m FROM t.r", "SELECT * FROM t.n"};
    int differences = 0;
    for (int i = 0; i < statements; ++i) {
      std::string first = StrCat(selects[static_cast<size_t>(i % 5)], " WHERE k = ", Below(40));
      first += StrCat(" AND c = ", Below(8));
      std::string second = first;
      (Below(4) == 0 ? first : second) += " PER PARTITION LIMIT 9";
      const cql::QueryOptions options = RandomOptions();
      const ScanRows rows = AllPages(first, options);
      differences += rows != AllPages(second, options) ? 1 : 0;
    }
    return differences;
  }

  // A condition on another column keeps the index from being used.
  bool IndexedDiffers(const std::string& selectors, const std::string& rest) {
    const cql::QueryOptions options = AtLevel(kQuorum);
    const std::string select = StrCat("SELECT ", selectors, " FROM t.r WHERE ");
    const ScanRows found = AllPages(StrCat(select, "v = 7", rest), options);
    EXPECT_FALSE(found.empty());
    return found != AllPages(StrCat(select, "d = 7", rest, " ALLOW FILTERING"), options);
  }

  uint64_t Counted(const std::string& what) const {
    const std::string name = StrCat("tholos_coordinator_", what, "_total");
    return cluster_.Counter(0, name) + cluster_.Counter(1, name) + cluster_.Counter(2, name);
  }

 private:
  static constexpr auto kQuorum = coordinator::ConsistencyLevel::kQuorum;

  // The seed chooses the number of shards and the length of steps.
  static ClusterOptions OptionsOf(uint64_t seed, std::string_view bug) {
    return {.seed = seed,
            .shards = static_cast<int>(1 + seed % 3),
            .faults = {"hints_dropped", bug},
            .configure = [seed](int, node::NodeOptions& options) {
              options.limits.filtered_rows_max = seed % 4 == 0 ? 1000 : 3 + seed % 4 * 4;
            }};
  }

  int Below(int bound) { return static_cast<int>(random_.Below(static_cast<uint64_t>(bound))); }

  void AwaitAllUp() {
    EXPECT_EQ(cluster_.simulation().RunUntil([&] { return cluster_.AllUp(); }, absl::Minutes(2)),
              base::sim::Simulation::Outcome::kReached);
  }

  std::string RandomWrite(int k) {
    const int c = Below(8);
    const std::string partition = StrCat(" WHERE k = ", k);
    const std::string row = StrCat(partition, " AND c = ", c);
    const std::string ttl = StrCat(" USING TTL ", Below(3) == 0 ? 200 + Below(700) : 0);
    const std::string number = StrCat(Below(100) - 20);
    // Long texts make partitions span blocks and batches.
    const std::string text(Below(6) == 0 ? 9000 : 1, 'a');
    const std::vector<std::string> writes = {
        StrCat("DELETE FROM t.r", Below(3) == 0 ? partition : row),
        StrCat("DELETE FROM t.r", partition, " AND c >= ", c, " AND c < ", c + 1 + Below(4)),
        StrCat("DELETE FROM t.r", partition, Below(2) == 0 ? " AND c > " : " AND c < ", c),
        StrCat("DELETE v FROM t.r", row),
        StrCat("UPDATE t.r", ttl, " SET s = ", Below(3) == 0 ? "null" : "1", partition),
        StrCat("UPDATE t.r", ttl, " SET v = ", number, row),
        StrCat("UPDATE t.r", ttl, " SET m = {1}", row),
        StrCat("UPDATE t.n SET v = v + ", Below(100), row),
        Below(4) == 0 ? StrCat("DELETE FROM t.n", row) : StrCat("UPDATE t.n SET v = v - 1", row)};
    const auto which = static_cast<size_t>(Below(18));
    if (which < writes.size()) return writes[which];
    return StrCat("INSERT INTO t.r (k, c, v, d, x) VALUES (", k, ", ", c, ", ", number, ", ",
                  number, ".1e", Below(20), ", '", text, "')", ttl);
  }

  cql::QueryOptions RandomOptions() {
    // A step for one replica has no digest, which lets it skip more.
    const bool one = !diverged_ && Below(2) == 0;
    cql::QueryOptions options = AtLevel(one ? coordinator::ConsistencyLevel::kOne : kQuorum);
    options.page_size = static_cast<uint32_t>(1 + Below(30));
    options.unpaged = Below(5) == 0;
    options.now_seconds = cluster_.machine(0).clock().WallSeconds() + int64_t{Below(3)} * 400;
    return options;
  }

  // The first two have no filter.
  std::string RandomFrom(bool counters, int first = 0) {
    const std::vector<std::string> conditions = {"",
                                                 " WHERE token(k) > -4000000000000000000",
                                                 " WHERE v > 30",
                                                 " WHERE v <= 60 AND v >= 5",
                                                 " WHERE v > 0 AND token(k) < 5000000000000000000",
                                                 " WHERE x = 'a' AND d < 1e9",
                                                 " WHERE v IN (1, 2, 3, 5, 8, 13, 21, 34, 55)",
                                                 " WHERE v < 70 AND s = 1"};
    const int which = first == 0 && Below(3) == 0 ? 0 : first + Below((counters ? 5 : 8) - first);
    return StrCat(counters ? " FROM t.n" : " FROM t.r", conditions[static_cast<size_t>(which)]);
  }

  // A condition on the clustering column keeps replicas from filtering. Each row that passes a filter
  // fulfils this one.
  static std::string Unfiltered(std::string rest) {
    for (const std::string filter : {" WHERE v", " WHERE x"}) {
      const size_t where = rest.find(filter);
      if (where != std::string::npos) return rest.insert(where + 7, "c >= 0 AND ");
    }
    return rest;
  }

  std::string RandomLimit(const char* limit) {
    return Below(3) == 0 ? StrCat(limit, 1 + Below(20)) : "";
  }

  bool RandomAggregatesDiffer() {
    const bool counters = Below(5) == 0;
    const bool grouped = Below(2) == 0;
    std::string rest = RandomFrom(counters) + (grouped ? " GROUP BY k" : "");
    rest += RandomLimit(" LIMIT ") + " ALLOW FILTERING";
    return Differs(StrCat(grouped ? "k, " : "", "count(*), count(v), sum(v), avg(v), max(v)",
                          counters ? "" : ", sum(d), avg(d), min(d), count(x)"),
                   rest);
  }

  bool RowsDiffer() {
    const bool counters = Below(5) == 0;
    const std::vector<std::string> selectors = {"SELECT *", "SELECT c", "SELECT s, m, ttl(d)",
                                                "SELECT k, writetime(x), d"};
    const std::string& select = selectors[static_cast<size_t>(Below(counters ? 2 : 4))];
    std::string rest = RandomFrom(counters, /*first=*/2);
    if (Below(4) == 0) rest += StrCat(" PER PARTITION LIMIT ", 1 + Below(2));
    rest += RandomLimit(" LIMIT ") + " ALLOW FILTERING";
    const cql::QueryOptions options = RandomOptions();
    const ScanRows scanned = AllPages(select + rest, options);
    return scanned != AllPages(select + Unfiltered(rest), options);
  }

  // Groups the rows of an ordinary read here. The texts are all "aa...", so their sizes order them.
  bool ValueGroupsDiffer() {
    const std::vector<std::string> lists = {"v", "v", "x", "x, v", "s", "c, k", "s, x"};
    const std::string& columns = lists[static_cast<size_t>(Below(7))];
    const std::string from = RandomFrom(/*counters=*/false);
    const size_t limit = Below(3) == 0 ? 1 + static_cast<size_t>(Below(20)) : 1000;
    const cql::QueryOptions options = RandomOptions();
    const ScanRows grouped =
        AllPages(StrCat("SELECT ", columns, ", count(*), sum(v)", from, " GROUP BY ", columns,
                        " LIMIT ", limit, " ALLOW FILTERING"),
                 options);
    const auto number = [](const std::string& value) -> int64_t {
      if (value.size() == 4) return data::DecodeInt(value);
      return value.size() == 8 ? data::DecodeBigint(value) : std::ssize(value);
    };
    struct Totals {
      std::vector<data::Value> values;
      int64_t count = 0;
      int64_t sum = 0;
    };
    std::map<std::vector<std::optional<int64_t>>, Totals> model;
    for (std::vector<data::Value>& row : AllPages(
             StrCat("SELECT ", columns, ", v", Unfiltered(from), " ALLOW FILTERING"), options)) {
      const int64_t summand = number(row.back().value_or(""));
      row.pop_back();
      std::vector<std::optional<int64_t>> key;
      key.reserve(row.size());
      for (const data::Value& value : row)
        key.push_back(value ? std::optional(number(*value)) : std::nullopt);
      Totals& totals = model[key];
      totals = {row, totals.count + 1, totals.sum + summand};
    }
    ScanRows expected;
    for (auto& [key, totals] : model) {
      totals.values.insert(totals.values.end(),
                           {data::EncodeBigint(totals.count), data::EncodeBigint(totals.sum)});
      if (expected.size() < limit) expected.push_back(totals.values);
    }
    return grouped != expected;
  }

  ScanRows AllPages(const std::string& select, cql::QueryOptions options) {
    ScanRows all;
    do {
      const auto result = cluster_.QueryAndWait(Below(3), select, options);
      EXPECT_TRUE(result.ok()) << select << ": " << result.status();
      const Rows page = result.ok() ? RowsOf(*result) : Rows();
      all.insert(all.end(), page.rows.begin(), page.rows.end());
      options.paging_state = page.paging_state;
    } while (!options.paging_state.empty());
    return all;
  }

  SimCluster cluster_;
  base::RandomStream random_;
  bool diverged_ = false;
};

int WrongScansOfSeed(uint64_t seed, std::string_view bug = {}) {
  DivergedScans scans(seed, bug);
  scans.WriteAtRandom(0, 300, 30);
  int wrong = scans.Differences(20);
  // Equal data have equal digests, however they are spread over memtables and SSTables.
  EXPECT_EQ(scans.Counted("digest_mismatches"), 0);
  for (int down = 0; down < 3; ++down)
    scans.Without(down, [&](int n) { scans.WriteAtRandom(n, 15, 40); });
  wrong += scans.Differences(30);
  EXPECT_GT(scans.Counted("scan_steps"), 0);
  if (bug != "scan_of_one") EXPECT_GT(scans.Counted("digest_mismatches"), 0);
  return wrong;
}

// Each replica lacks another row, so all have the same count.
bool MiscountsEqualCounts(std::string_view bug) {
  DivergedScans scans(1, bug);
  for (int down = 0; down < 3; ++down) {
    scans.Without(down, [&](int n) {
      scans.Run(n, StrCat("INSERT INTO t.r (k, c) VALUES (1, ", down, ")"));
    });
  }
  return scans.Differs("count(*)", " FROM t.r");
}

TEST(ReplicaScans, EqualOrdinaryReadsWhereReplicasDiffer) {
  for (uint64_t seed = 1; seed <= 8; ++seed)
    EXPECT_EQ(WrongScansOfSeed(seed), 0) << "seed " << seed;
}

TEST(PointReads, EqualOrdinaryReadsWhereReplicasDiffer) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    DivergedScans scans(seed, {});
    scans.WriteAtRandom(0, 300, 30);
    for (int down = 0; down < 3; ++down)
      scans.Without(down, [&](int n) { scans.WriteAtRandom(n, 60, 40); });
    EXPECT_EQ(scans.DifferentPointReads(300), 0) << "seed " << seed;
    EXPECT_GT(scans.Counted("digest_mismatches"), 0);
  }
}

// The rows that an index finds in one partition are fetched a hundred at a time. Those that a replica lacks are decoded.
TEST(IndexQueries, GiveAPartitionOnceThatWasFetchedInParts) {
  DivergedScans scans(4, {});
  scans.Run(0, "CREATE INDEX ON t.r (v)");
  const auto insert = [&](int n, int first, int end) {
    for (int c = first; c < end; ++c)
      scans.Run(n,
                StrCat("INSERT INTO t.r (k, c, s, v, d) VALUES (", c % 2, ", ", c, ", 1, 7, 7)"));
  };
  insert(0, 0, 500);
  scans.Without(1, [&](int n) { insert(n, 500, 510); });
  EXPECT_FALSE(scans.IndexedDiffers("*", ""));
  EXPECT_FALSE(scans.IndexedDiffers("k, c", " PER PARTITION LIMIT 150"));
  EXPECT_FALSE(scans.IndexedDiffers("k, count(*)", " GROUP BY k"));
  EXPECT_FALSE(scans.IndexedDiffers("k, c, count(*)", " GROUP BY k, c PER PARTITION LIMIT 2"));
}

TEST(ReplicaScans, CompareDataAndNotResults) {
  EXPECT_FALSE(MiscountsEqualCounts({}));
  EXPECT_TRUE(MiscountsEqualCounts("scan_results_compared"));
}

TEST(ReplicaScans, CountAllRowsOrNoneDuringABootstrapADeathAndATruncate) {
  backup::MemoryStores stores(1);
  std::map<int64_t, int> counts;  // how often each was the result
  bool counting = true;
  std::function<void()> count;
  BackupStory story(stores, 3);
  story.CreateRows(3);
  story.Insert(0, 200);
  count = [&] {
    story.cluster().Query(0, "SELECT count(*) FROM t.rows",
                          AtLevel(coordinator::ConsistencyLevel::kQuorum), absl::Seconds(5),
                          [&](const auto& result) {
                            if (result.ok())
                              ++counts[data::DecodeBigint(*RowsOf(*result).rows[0][0])];
                            if (counting) count();
                          });
  };
  count();
  story.Join(3);
  story.cluster().Kill(1);
  story.Pass(absl::Seconds(2));
  story.Boot(1);
  story.Run("TRUNCATE t.rows");
  story.Pass(absl::Milliseconds(500));
  counting = false;
  story.Pass(absl::Seconds(10));
  using ::testing::Gt;
  using ::testing::Pair;
  EXPECT_THAT(counts, ::testing::ElementsAre(Pair(0, Gt(0)), Pair(200, Gt(10))));
}

TEST(ReplicaScans, SeededBugsAreFound) {
  for (const char* bug : {"scan_of_one", "scan_resumes_late"}) {
    bool found = false;
    for (uint64_t seed = 1; seed <= 8 && !found; ++seed) found = WrongScansOfSeed(seed, bug) > 0;
    EXPECT_TRUE(found);
  }
}

}  // namespace
}  // namespace tholos::sim
