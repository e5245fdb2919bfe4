// Limits that reach the replicas change no answer, also where replicas differ, and they bound what a read transfers.
#include <algorithm>
#include <array>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/strings.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "rpc/verbs/read_many.h"
#include "rpc/verbs/scan.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

using Values = std::vector<std::optional<int>>;
using Table = std::vector<Values>;

// A SELECT on t.r (k, a, b, v, w, s), whose key is (k, a, b). `w` equals `v`, and has an index.
struct LimitedSelect {
  enum class Shape : uint8_t { kRows, kDistinct, kFirstRows, kCounts, kExtremes, kExtreme };

  std::string Text(bool table_descends) const;

  Shape shape = Shape::kRows;
  bool is_max = false;
  std::set<int> keys;  // Empty: all.
  std::optional<int> value;
  bool by_index = false;
  size_t ordered_by = 0;  // clustering columns
  bool reversed = false;
  std::optional<size_t> each;
  std::optional<size_t> limit;
};

std::string LimitedSelect::Text(bool table_descends) const {
  const std::string extreme = is_max ? "max(a)" : "min(a)";
  const std::array<std::pair<std::string, std::string>, 6> forms = {{
      {"k, a, b, v, s", ""},
      {"DISTINCT k, s", ""},
      {"k, a, b, v, s", " GROUP BY k"},
      {"k, a, cast(count(*) AS int)", " GROUP BY k, a"},
      {"k, " + extreme, " GROUP BY k"},
      {extreme, ""},
  }};
  const auto& [selectors, grouping] = forms.at(static_cast<size_t>(shape));
  std::vector<std::string> conditions;
  if (!keys.empty()) conditions.push_back(base::StrCat("k IN (", absl::StrJoin(keys, ", "), ")"));
  if (value) conditions.push_back(base::StrCat(by_index ? "w = " : "v = ", *value));
  std::string text =
      base::StrCat("SELECT ", selectors, " FROM t.r", conditions.empty() ? "" : " WHERE ",
                   absl::StrJoin(conditions, " AND "), grouping);
  if (ordered_by > 0) text += table_descends != reversed ? " ORDER BY a DESC" : " ORDER BY a ASC";
  if (ordered_by > 1) text += reversed ? ", b DESC" : ", b ASC";
  if (each) text += base::StrCat(" PER PARTITION LIMIT ", *each);
  if (limit) text += base::StrCat(" LIMIT ", *limit);
  return text + " ALLOW FILTERING";
}

// Answers by looking at every row.
class LimitsModel {
 public:
  struct Partition {
    std::optional<int> s;
    std::map<std::pair<int, int>, int> rows;
  };

  explicit LimitsModel(bool descends) : descends_(descends) {}
  Partition& operator[](int k) { return partitions_[k]; }

  Table Answer(const LimitedSelect& select) const {
    std::vector<Result> results;
    for (const int k : KeysOf(select)) {
      std::vector<Result> own = ResultsOf(select, RowsOf(select, k));
      own.resize(std::min(own.size(), select.each.value_or(own.size())));
      results.append_range(own);
    }
    if (select.shape == LimitedSelect::Shape::kExtreme) {
      Table extremes;
      for (const Result& each : results) extremes.push_back(each.values);
      return {{ExtremeOf(select, extremes)}};
    }
    std::ranges::stable_sort(results, [&](const Result& x, const Result& y) {
      return Rank(select, x.first_row, select.ordered_by) <
             Rank(select, y.first_row, select.ordered_by);
    });
    Table table;
    for (const Result& each : results)
      if (table.size() < select.limit.value_or(SIZE_MAX)) table.push_back(each.values);
    return table;
  }

 private:
  struct Result {
    Values first_row;
    Values values;
  };

  std::vector<int> KeysOf(const LimitedSelect& select) const {
    if (!select.keys.empty()) return {select.keys.begin(), select.keys.end()};
    std::vector<int> keys;
    keys.reserve(partitions_.size());
    for (const auto& [k, partition] : partitions_) keys.push_back(k);
    std::ranges::sort(keys, {}, [](int k) { return data::TokenOf(data::EncodeInt(k)); });
    return keys;
  }

  // A static row alone is before the rows of the table's order.
  std::array<int, 2> Rank(const LimitedSelect& select, const Values& row, size_t columns) const {
    const int sign = select.reversed ? -1 : 1;
    const int a =
        row[1].transform([this](int value) { return descends_ ? -value : value; }).value_or(-100);
    return {columns > 0 ? sign * a : 0, columns > 1 ? sign * row[2].value_or(0) : 0};
  }

  Table RowsOf(const LimitedSelect& select, int k) const {
    const auto found = partitions_.find(k);
    if (found == partitions_.end()) return {};
    const auto& [s, rows] = found->second;
    Table table;
    for (const auto& [key, v] : rows)
      if (select.value.value_or(v) == v) table.push_back({k, key.first, key.second, v, s});
    if (rows.empty() && s && !select.value) table.push_back({k, {}, {}, {}, s});
    std::ranges::sort(table, {}, [&](const Values& row) { return Rank(select, row, 2); });
    return table;
  }

  // Of the second column.
  static std::optional<int> ExtremeOf(const LimitedSelect& select, const Table& rows) {
    std::set<int> values;
    for (const Values& row : rows)
      if (const std::optional<int>& value = row[1]) values.insert(*value);
    if (values.empty()) return std::nullopt;
    return select.is_max ? *values.rbegin() : *values.begin();
  }

  static std::vector<Result> ResultsOf(const LimitedSelect& select, const Table& rows) {
    using enum LimitedSelect::Shape;
    if (rows.empty()) return {};
    const Values& first = rows.front();
    if (select.shape == kDistinct) return {{first, {first[0], first[4]}}};
    if (select.shape == kFirstRows) return {{first, first}};
    if (select.shape == kExtremes || select.shape == kExtreme)
      return {{first, {first[0], ExtremeOf(select, rows)}}};
    std::vector<Result> results;
    for (const Values& row : rows) {
      const auto count = static_cast<int>(
          std::ranges::count(rows, row[1], [](const Values& each) { return each[1]; }));
      if (select.shape == kRows) {
        results.push_back({row, row});
      } else if (results.empty() || results.back().first_row[1] != row[1]) {
        results.push_back({row, {row[0], row[1], count}});
      }
    }
    return results;
  }

  const bool descends_;
  std::map<int, Partition> partitions_;
};

// Three replicas without hints. Each misses some of the writes, of which a third are deletions.
class DivergedLimits : public CqlStory {
 public:
  DivergedLimits(uint64_t seed, std::string_view bug)
      : CqlStory(3, 3, {.seed = seed, .faults = {"hints_dropped", bug}}),
        random_(seed),
        descends_(seed % 2 == 0),
        model_(descends_) {
    EXPECT_TRUE(Start());
    EXPECT_TRUE(Execute(base::StrCat(
        "CREATE TABLE t.r (k int, a int, b int, v int, w int, s int static, PRIMARY KEY (k, a, b)) "
        "WITH CLUSTERING ORDER BY (a ",
        descends_ ? "DESC" : "ASC",
        ", b ASC) AND read_repair = ", seed % 4 < 2 ? "'NONE'" : "'BLOCKING'")));
    EXPECT_TRUE(Execute("CREATE INDEX ON t.r (w)"));
    for (int i = 0; i < 500; ++i) Write(0, /*deletes=*/i % 20 == 0);
    for (int down = 0; down < 3; ++down) {
      cluster().FlushAndCompact(down, false, [] {});
      simulation().RunFor(absl::Seconds(2));
      Kill(down);
      for (int i = 0; i < 40; ++i) Write((down + 1) % 3, /*deletes=*/i % 3 == 0);
      EXPECT_TRUE(Boot(down));
    }
  }

  // The first of so many statements whose answer is not the model's, or "".
  std::string FirstWrong(int statements) {
    for (int i = 0; i < statements; ++i) {
      const LimitedSelect select = AnySelect();
      cql::QueryOptions options = AtLevel(Level::kQuorum);
      options.page_size = static_cast<uint32_t>(1 + Below(Below(2) == 0 ? 6 : 60));
      options.unpaged = Below(6) == 0;
      const std::string text = select.Text(descends_);
      if (AllPages(text, options) != model_.Answer(select))
        return base::StrCat(text, ", in pages of ", options.unpaged ? 0 : options.page_size);
    }
    return "";
  }

 private:
  static constexpr int kPartitions = 14;

  int Below(int bound) { return static_cast<int>(random_.Below(static_cast<uint64_t>(bound))); }

  // Partitions with low keys have most of the rows, and the last two have none.
  void Write(int n, bool deletes) {
    const bool is_static = Below(15) == 0;
    const int k = is_static ? Below(kPartitions) : Below(1 + Below(kPartitions - 2));
    const int a = Below(8);
    const int b = Below(6);
    const int v = Below(1 + Below(4));
    LimitsModel::Partition& partition = model_[k];
    std::string statement;
    if (is_static) {
      statement = base::StrCat("UPDATE t.r SET s = ", b, " WHERE k = ", k);
      partition.s = b;
    } else if (!deletes) {
      statement = base::StrCat("INSERT INTO t.r (k, a, b, v, w) VALUES (",
                               absl::StrJoin({k, a, b, v, v}, ", "), ")");
      partition.rows[{a, b}] = v;
    } else if (Below(12) == 0) {
      statement = base::StrCat("DELETE FROM t.r WHERE k = ", k);
      partition = {};
    } else {
      const int end = Below(2) == 0 ? a : 7 * Below(2);  // Limits read the ends of a partition.
      statement = base::StrCat("DELETE FROM t.r WHERE k = ", k, " AND a = ", end, " AND b <= ", b);
      std::erase_if(partition.rows, [&](const auto& row) {
        return row.first.first == end && row.first.second <= b;
      });
    }
    EXPECT_EQ(Run(n, statement), absl::OkStatus());
  }

  LimitedSelect AnySelect() {
    using enum LimitedSelect::Shape;
    LimitedSelect select{
        .shape = Below(3) == 0 ? kRows : static_cast<LimitedSelect::Shape>(Below(6)),
        .is_max = Below(2) == 0};
    for (int count = Below(3) == 0 ? 0 : 1 + Below(20); count > 0; --count)
      select.keys.insert(Below(kPartitions + 1));
    if (select.shape != kDistinct && Below(3) == 0) select.value = Below(4);
    select.by_index = Below(2) == 0;
    if (!select.keys.empty() && Below(3) != 0) {
      select.ordered_by = 1 + Below(2);
      select.reversed = Below(2) == 0;
    }
    if (select.shape != kDistinct && select.shape != kExtreme &&
        Below(select.keys.empty() ? 2 : 4) == 0)
      select.each = 1 + Below(3);
    if (Below(2) == 0) select.limit = 1 + Below(25);
    return select;
  }

  Table AllPages(const std::string& select, cql::QueryOptions options) {
    Table table;
    do {
      const auto result = cluster().QueryAndWait(Below(3), select, options);
      EXPECT_EQ(result.status(), absl::OkStatus()) << select;
      const Rows page = result.ok() ? RowsOf(*result) : Rows();
      EXPECT_TRUE(options.unpaged || page.rows.size() <= options.page_size) << select;
      for (const std::vector<data::Value>& row : page.rows) {
        Values& values = table.emplace_back();
        for (const data::Value& value : row)
          values.push_back(
              value.transform([](const std::string& bytes) { return data::DecodeInt(bytes); }));
      }
      options.paging_state = page.paging_state;
    } while (!options.paging_state.empty() && table.size() < 10'000);
    return table;
  }

  base::RandomStream random_;
  const bool descends_;
  LimitsModel model_;
};

TEST(ReadLimits, ChangeNoAnswerWhereReplicasDiffer) {
  const uint64_t first = base::sim::SeedFromEnvironment(1);
  for (uint64_t seed = first; seed < first + 4; ++seed)
    EXPECT_EQ(DivergedLimits(seed, {}).FirstWrong(400), "") << "seed " << seed;
}

TEST(ReadLimits, SeededBugsAreFound) {
  for (const char* bug : {"partition_limits_trusted", "estimate_taken_for_limit",
                          "merge_has_one_round", "extreme_of_first_row", "cut_postings_trusted"}) {
    bool found = false;
    for (uint64_t seed = 1; seed <= 12 && !found; ++seed)
      found = !DivergedLimits(seed, bug).FirstWrong(400).empty();
    EXPECT_TRUE(found) << bug;
  }
}

// After a lookup has decoded a large collection, a replica serves the next point reads from cursors, which step over it.
TEST(ReadLimits, BothWaysToReadARowBesideLargeCollectionsAgree) {
  using Level = CqlStory::Level;
  CqlStory story(3, 3);
  story.cluster().Configure([](int, node::NodeOptions& options) {
    options.engine.mutation_bytes_max = 2 << 20;
    options.engine.commitlog_segment_bytes = 8 << 20;
    options.engine.memtable_bytes_max = options.engine.commitlog_bytes_max = 64 << 20;
  });
  ASSERT_TRUE(story.Start() &&
              story.CreateTable("r",
                                "k int, c int, v bigint, m map<int, text>, s bigint static, "
                                "tags set<int> static, PRIMARY KEY (k, c)"));
  std::string map;
  std::string set;
  for (int i = 0; i < 150; ++i) {
    base::StrAppend(&map, i == 0 ? "" : ", ", i, ": '", std::string(i == 0 ? 1'100'000 : 5, 'x'),
                    "'");
    base::StrAppend(&set, i == 0 ? "" : ", ", i);
  }
  const std::string row = " WHERE k = 0 AND c = 0";
  // Each write, and what it leaves of v, s and the number of all elements. Nothing: no row.
  const std::vector<std::pair<std::string, std::vector<uint64_t>>> steps = {
      {"UPDATE t.r SET m = {" + map + "}, tags = {" + set + "}" + row, {0, 0, 300}},
      {"UPDATE t.r SET v = 1, s = 2" + row, {1, 2, 300}},
      {"UPDATE t.r SET m = m - {1, 2}, tags = tags - {0}, v = null" + row, {0, 2, 297}},
      {"DELETE FROM t.r WHERE k = 0 AND c >= 0", {}},
      {"INSERT INTO t.r (k, c, v, m) VALUES (0, 0, 3, {1: 'one'})", {3, 2, 150}},
      {"DELETE FROM t.r WHERE k = 0", {}},
      {"UPDATE t.r USING TTL 1000 SET m = {1: 'one'}, tags = {" + set + "}" + row, {0, 0, 151}}};
  const std::array<std::string, 3> selectors = {
      "v", "s", "cast(collection_count(m) + collection_count(tags) AS bigint)"};
  for (const auto& [write, expected] : steps) {
    ASSERT_EQ(story.Run(0, write, Level::kAll), absl::OkStatus());
    // The replicas get different files, and different turns of the two ways.
    for (const int n : {0, 1}) story.cluster().FlushAndCompact(n, /*compact=*/n == 0, [] {});
    story.simulation().RunFor(absl::Seconds(2));
    for (int i = 0; i < 45; ++i) {
      const size_t which = i % selectors.size();
      const std::string select = base::StrCat("SELECT ", selectors.at(which), " FROM t.r", row);
      EXPECT_EQ(story.Numbers(i % 2, select, i % 5 == 0 ? Level::kOne : Level::kAll),
                expected.empty() ? expected : std::vector{expected[which]})
          << select << " after " << write.substr(0, 60);
    }
  }
  for (const int n : {0, 1})
    EXPECT_EQ(story.cluster().Counter(n, "tholos_coordinator_digest_mismatches_total"), 0);
}

// The coordinator has a replica of half of the partitions, so the rows of the others cross the network.
class GrowingPartitions : public CqlStory {
 public:
  static constexpr int kPartitions = 20;

  GrowingPartitions() : CqlStory(4, 2) {
    EXPECT_TRUE(
        Start() &&
        CreateTable("r", "k int, a int, b int, v int, w int, pad text, PRIMARY KEY (k, a, b)") &&
        Execute("CREATE INDEX ON t.r (w)"));
  }

  void GrowTo(int rows) {
    for (; rows_ < rows; rows_ += 100) {
      for (int k = 0; k < kPartitions; ++k) {
        std::string batch = "BEGIN UNLOGGED BATCH ";
        for (int row = rows_; row < rows_ + 100; ++row)
          base::StrAppend(
              &batch, "INSERT INTO t.r (k, a, b, v, w, pad) VALUES (",
              absl::StrJoin({k, (row / 4 * kPartitions) + k, row % 4, row % 3, 1}, ", "),
              ", 'a value of an everyday length');");
        EXPECT_EQ(Run(0, batch + "APPLY BATCH", Level::kAll), absl::OkStatus());
      }
    }
  }

  // For one execution on each node, after some from which they have learned the sizes.
  uint64_t BytesOf(const std::string& select) {
    uint64_t before = 0;
    for (int round = 0; round < 4; ++round) {
      before = BytesOfReads();
      for (int n = 0; n < 4; ++n) EXPECT_EQ(Run(n, select), absl::OkStatus()) << select;
    }
    return BytesOfReads() - before;
  }

 private:
  uint64_t BytesOfReads() {
    uint64_t bytes = 0;
    for (const auto& [verb, traffic] : cluster().network().traffic()) {
      if (verb == rpc::Verb::kReadData || verb == rpc::kReadManyVerb || verb == rpc::kScanVerb ||
          verb == rpc::Verb::kFind)
        bytes += traffic.bytes;
    }
    return bytes;
  }

  int rows_ = 0;
};

TEST(ReadLimits, FiveTimesTheRowsTransferNoMore) {
  std::vector<int> keys(GrowingPartitions::kPartitions);
  std::iota(keys.begin(), keys.end(), 0);
  const std::string all = base::StrCat("k IN (", absl::StrJoin(keys, ", "), ")");
  const std::vector<std::string> selects = {
      "SELECT * FROM t.r PER PARTITION LIMIT 1",
      "SELECT DISTINCT k FROM t.r",
      "SELECT * FROM t.r WHERE " + all + " ORDER BY a DESC LIMIT 10",
      "SELECT * FROM t.r WHERE " + all + " AND v = 1 PER PARTITION LIMIT 2 ALLOW FILTERING",
      "SELECT * FROM t.r WHERE w = 1 PER PARTITION LIMIT 1",
      "SELECT * FROM t.r GROUP BY k",
      "SELECT k, max(a) FROM t.r GROUP BY k",
      "SELECT k, a, count(*) FROM t.r GROUP BY k, a PER PARTITION LIMIT 2",
      "SELECT * FROM t.r WHERE v = 1 LIMIT 5 ALLOW FILTERING",
      "SELECT * FROM t.r WHERE k = 1 AND v = 1 LIMIT 5 ALLOW FILTERING",
      "SELECT max(a) FROM t.r WHERE k = 1",
      "SELECT a, count(*) FROM t.r WHERE k = 1 GROUP BY a LIMIT 5",
  };
  GrowingPartitions story;
  story.GrowTo(200);
  std::map<std::string, uint64_t> before;
  for (const std::string& select : selects) before[select] = story.BytesOf(select);
  story.GrowTo(1000);
  for (const std::string& select : selects)
    EXPECT_THAT(story.BytesOf(select),
                testing::AllOf(testing::Gt(0), testing::Le(before[select] * 3 / 2)))
        << select;
  // The merge reads a few rows of each partition, and not its whole LIMIT.
  EXPECT_LT(story.BytesOf("SELECT * FROM t.r WHERE " + all + " ORDER BY a DESC LIMIT 100"),
            story.BytesOf("SELECT * FROM t.r WHERE " + all + " PER PARTITION LIMIT 30"));
}

}  // namespace
}  // namespace tholos::sim
