// Reads and conditions that name the cells they need get the answers of whole rows, also where replicas differ.
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

// A row of t.r (k, c, v, m, pad). `pad` is a large set that no statement reads, so the row is worth reducing.
struct CellsModel {
  using Map = std::map<int, int>;

  bool exists() const { return is_inserted || v.has_value() || !m.empty() || has_pad; }
  std::optional<int> Element(int key) const {
    return m.contains(key) ? std::optional(m.at(key)) : std::nullopt;
  }

  bool is_inserted = false;
  std::optional<int> v;
  Map m;
  bool has_pad = false;
};

data::Value IntValue(std::optional<int> number) {
  return number.transform([](int value) { return data::EncodeInt(value); });
}

// As the native protocol has it.
data::Value MapValue(const CellsModel::Map& map, int from = 0, int to = INT32_MAX) {
  std::string elements;
  int count = 0;
  for (const auto& [key, value] : map) {
    if (key < from || key > to) continue;
    for (const int number : {4, key, 4, value}) elements += data::EncodeInt(number);
    ++count;
  }
  return count == 0 ? data::Value() : data::EncodeInt(count) + elements;
}

std::string IntLiteral(std::optional<int> number) {
  return number.has_value() ? std::to_string(*number) : "null";
}

std::string SetOfNumbers(int count) {
  std::string set;
  for (int i = 0; i < count; ++i) base::StrAppend(&set, i == 0 ? "{" : ", ", i);
  return set + "}";
}

// Three replicas without hints or read repair. Each misses some of the writes.
class DivergedCells : public CqlStory {
 public:
  DivergedCells(uint64_t seed, std::string_view bug)
      : CqlStory(3, 3, {.seed = seed, .faults = {"hints_dropped", bug}}), random_(seed) {
    EXPECT_TRUE(Start() && Execute("CREATE TABLE t.r (k int, c int, v int, m map<int, int>, pad "
                                   "set<int>, PRIMARY KEY (k, c)) "
                                   "WITH read_repair = 'NONE'"));
    for (int row = 0; row < kRows; ++row) Write(0, row);
    for (int down = 0; down < 3; ++down) {
      cluster().FlushAndCompact(down, false, [] {});
      simulation().RunFor(absl::Seconds(2));
      Kill(down);
      for (int i = 0; i < 2 * kRows; ++i) Write((down + 1) % 3, Below(kRows));
      EXPECT_TRUE(Boot(down));
    }
  }

  // The first of so many statements whose answer is not the model's, or "".
  std::string FirstWrong(int statements) {
    for (int i = 0; i < statements; ++i) {
      const int row = Below(kRows);
      const auto [text, expected] = Below(2) == 0 ? AnySelect(row) : AnyConditional(row);
      const auto result = cluster().QueryAndWait(Below(3), text, AtLevel(Level::kQuorum));
      EXPECT_EQ(result.status(), absl::OkStatus()) << text;
      if (!result.ok() || RowsOf(*result).rows != expected) return text;
    }
    return "";
  }

 private:
  static constexpr int kRows = 80;
  static constexpr int kKeys = 5;
  using Answered = std::pair<std::string, std::vector<std::vector<data::Value>>>;

  int Below(int bound) { return static_cast<int>(random_.Below(static_cast<uint64_t>(bound))); }
  static std::string Where(int row) {
    return base::StrCat(" WHERE k = ", row / 2, " AND c = ", row % 2);
  }

  // Returns the assignment.
  std::string Change(CellsModel* model) {
    const int key = Below(kKeys);
    const int value = Below(3);
    switch (Below(9)) {
      case 0:
        model->v = value;
        return base::StrCat("v = ", value);
      case 1:
        model->v.reset();
        return "v = null";
      case 2:
        model->m[key] = value;
        return base::StrCat("m[", key, "] = ", value);
      case 3:
        model->m[key] = model->m[(key + 2) % kKeys] = value;
        return base::StrCat("m = m + {", key, ": ", value, ", ", (key + 2) % kKeys, ": ", value,
                            "}");
      case 4:
        model->m.erase(key);
        return base::StrCat("m = m - {", key, "}");
      case 5:
        model->m = {{key, value}};
        return base::StrCat("m = {", key, ": ", value, "}");
      case 6:
        model->m.clear();
        return "m = null";
      case 7:
        model->has_pad = false;
        return "pad = null";
      default:
        model->has_pad = true;
        return "pad = " + SetOfNumbers(150);
    }
  }

  void Write(int n, int row) {
    CellsModel& model = rows_[row];
    std::string statement;
    if (const int kind = Below(12); kind == 0) {
      statement = base::StrCat("INSERT INTO t.r (k, c) VALUES (", row / 2, ", ", row % 2, ")");
      model.is_inserted = true;
    } else if (kind == 1) {
      statement = "DELETE FROM t.r" + Where(row);
      model = {};
    } else {
      statement = base::StrCat("UPDATE t.r SET ", Change(&model), Where(row));
    }
    EXPECT_EQ(Run(n, statement), absl::OkStatus());
  }

  Answered AnySelect(int row) {
    const int key = Below(kKeys);
    const int from = Below(kKeys);
    const int to = Below(kKeys);
    const bool is_partition = Below(3) == 0;
    const std::optional<int> contained = Below(3) == 0 ? std::optional(Below(kKeys)) : std::nullopt;
    Answered select{base::StrCat("SELECT c, m[", key, "], m[", from, "..", to, "] FROM t.r",
                                 is_partition ? base::StrCat(" WHERE k = ", row / 2) : Where(row)),
                    {}};
    if (contained.has_value())
      base::StrAppend(&select.first, " AND m CONTAINS KEY ", *contained, " ALLOW FILTERING");
    for (const int each : {row & ~1, row | 1}) {
      const CellsModel& model = rows_[each];
      if ((is_partition || each == row) && model.exists() &&
          (!contained.has_value() || model.m.contains(*contained)))
        select.second.push_back(
            {IntValue(each % 2), IntValue(model.Element(key)), MapValue(model.m, from, to)});
    }
    return select;
  }

  Answered AnyConditional(int row) {
    CellsModel& model = rows_[row];
    const std::optional<int> value = Below(2) == 0 ? std::optional(Below(3)) : std::nullopt;
    const int key = Below(kKeys);
    std::string condition = "EXISTS";
    bool holds = model.exists();
    data::Value shown;
    if (const int kind = Below(3); kind == 0) {
      condition = "v = " + IntLiteral(value);
      holds = model.v == value;
      shown = IntValue(model.v);
    } else if (kind == 1) {
      condition = base::StrCat("m[", key, "] = ", IntLiteral(value));
      holds = model.Element(key) == value;
      shown = MapValue(model.m);
    }
    std::vector<data::Value> answer = {data::EncodeBoolean(holds)};
    if (!holds && model.exists()) answer.push_back(shown);
    CellsModel changed = model;
    const std::string text =
        base::StrCat("UPDATE t.r SET ", Change(&changed), Where(row), " IF ", condition);
    if (holds) model = changed;
    return {text, {answer}};
  }

  base::RandomStream random_;
  std::map<int, CellsModel> rows_;
};

TEST(NamedCells, ChangeNoAnswerWhereReplicasDiffer) {
  const uint64_t first = base::sim::SeedFromEnvironment(1);
  for (uint64_t seed = first; seed < first + 4; ++seed)
    EXPECT_EQ(DivergedCells(seed, {}).FirstWrong(500), "") << "seed " << seed;
}

TEST(NamedCells, SeededBugsAreFound) {
  for (const char* bug :
       {"reduced_rows_trusted", "elements_shown_as_whole", "filtered_elements_unread"}) {
    bool found = false;
    for (uint64_t seed = 1; seed <= 12 && !found; ++seed)
      found = !DivergedCells(seed, bug).FirstWrong(500).empty();
    EXPECT_TRUE(found) << bug;
  }
}

TEST(NamedCells, AConditionalWriteWinsOverTheFutureOfWhatItOverwrites) {
  CqlStory story(3, 3);
  ASSERT_TRUE(
      story.Start() &&
      story.CreateTable("r", "k int PRIMARY KEY, v bigint, m map<int, bigint>, pad set<int>"));
  const std::vector<std::pair<std::string, std::vector<uint64_t>>> writes = {
      {"UPDATE t.r SET m[1] = 7", {7}},
      {"UPDATE t.r SET m = m + {1: 7, 9: 9}", {7}},
      {"UPDATE t.r SET m = {1: 7}", {7}},
      {"UPDATE t.r SET m = {2: 7}", {0}},
      {"UPDATE t.r SET m = m - {1, 9}", {0}},
      {"DELETE m[1] FROM t.r", {0}},
      {"DELETE m FROM t.r", {0}},
      {"DELETE FROM t.r", {}}};
  for (int k = 0; const auto& [write, expected] : writes) {
    const std::string where = base::StrCat(" WHERE k = ", k++);
    ASSERT_EQ(story.Run(0, base::StrCat("UPDATE t.r SET v = 1, pad = ", SetOfNumbers(150), where)),
              absl::OkStatus());
    ASSERT_EQ(
        story.Run(0, base::StrCat("UPDATE t.r USING TIMESTAMP ",
                                  story.cluster().machine(0).clock().WallMicros() + 600'000'000,
                                  " SET m[1] = 1", where)),
        absl::OkStatus());
    ASSERT_EQ(story.Run(0, write + where + " IF v = 1"), absl::OkStatus());
    EXPECT_EQ(story.Numbers(1, "SELECT m[1] FROM t.r" + where), expected) << write;
  }
}

// Returns what the third replica has of the set, after it has missed a write that is then repeated at ALL.
std::vector<uint64_t> ElementsAfterARetry(std::string_view bug) {
  using Level = CqlStory::Level;
  CqlStory story(3, 3, {.seed = 3, .faults = {"hints_dropped", bug}});
  EXPECT_TRUE(story.Start() && story.CreateTable("r", "k int PRIMARY KEY, v bigint, pad set<int>"));
  story.Kill(2);
  EXPECT_EQ(
      story.Run(0, base::StrCat("UPDATE t.r SET v = 1, pad = ", SetOfNumbers(150), " WHERE k = 0")),
      absl::OkStatus());
  const std::string write = "UPDATE t.r SET v = 2 WHERE k = 0 IF v = 1";
  cql::QueryOptions options = AtLevel(Level::kQuorum);
  options.request_id = base::Uuid::FromBytes("0123456789abcdef").value();
  EXPECT_EQ(story.cluster().QueryAndWait(0, write, options).status(), absl::OkStatus());
  EXPECT_TRUE(story.Boot(2));
  options.consistency = Level::kAll;
  EXPECT_EQ(story.cluster().QueryAndWait(0, write, options).status(), absl::OkStatus());
  return story.Numbers(2, "SELECT cast(collection_count(pad) AS bigint) FROM t.r WHERE k = 0",
                       Level::kOne);
}

TEST(NamedCells, ARetryThatMeetsItsLevelWritesWholeRows) {
  EXPECT_THAT(ElementsAfterARetry({}), testing::ElementsAre(150));
  EXPECT_THAT(ElementsAfterARetry("half_row_repeated"), testing::ElementsAre(0));
}

TEST(NamedCells, ScansAgreeWhetherOrNotTheyDecodeAStaticRow) {
  CqlStory story(3, 3);
  ASSERT_TRUE(
      story.Start() &&
      story.CreateTable(
          "r", "k int, c int, v int, s bigint static, tags set<int> static, PRIMARY KEY (k, c)"));
  const auto write = [&story](const std::string& statement) {
    EXPECT_EQ(story.Run(0, statement, CqlStory::Level::kAll), absl::OkStatus());
  };
  for (int k = 0; k < 5; ++k)
    write(base::StrCat("UPDATE t.r USING TTL ", k == 4 ? 1 : 0, " SET tags = ", SetOfNumbers(50),
                       " WHERE k = ", k));
  // Only this replica has two versions of some static rows.
  story.cluster().FlushAndCompact(0, /*compact=*/false, [] {});
  story.simulation().RunFor(absl::Seconds(2));
  write("UPDATE t.r SET v = 1, s = 7 WHERE k = 0 AND c = 0");
  write("UPDATE t.r SET tags = tags - {3} WHERE k = 2");
  write("DELETE FROM t.r WHERE k = 3");
  for (int n = 0; n < 3; ++n) {
    EXPECT_THAT(story.Numbers(n, "SELECT count(*) FROM t.r"), testing::ElementsAre(3));
    EXPECT_THAT(story.Numbers(n, "SELECT s FROM t.r WHERE v = 1 ALLOW FILTERING"),
                testing::ElementsAre(7));
    EXPECT_GT(story.cluster().Counter(n, "tholos_coordinator_scan_steps_total"), 0);
    EXPECT_EQ(story.cluster().Counter(n, "tholos_coordinator_scan_fallbacks_total"), 0);
  }
}

TEST(NamedCells, TenTimesTheElementsTransferNoMore) {
  CqlStory story(4, 2);
  ASSERT_TRUE(story.Start() &&
              story.CreateTable(
                  "r", "k int, c int, v int, s set<int>, m map<int, int>, PRIMARY KEY (k, c)"));
  const auto bytes_of = [&story](const std::string& statement) {
    const auto bytes = [&story] {
      uint64_t sum = 0;
      for (const auto& [verb, traffic] : story.cluster().network().traffic())
        if (verb == rpc::Verb::kReadData || verb == rpc::Verb::kPrepare) sum += traffic.bytes;
      return sum;
    };
    // A promise also has the recent ballots, so the first rounds do not count.
    uint64_t before = 0;
    for (int round = 0; round < 5; ++round) {
      before = bytes();
      for (int n = 0; n < 4; ++n) EXPECT_EQ(story.Run(n, statement), absl::OkStatus()) << statement;
    }
    return bytes() - before;
  };
  const std::string row = " WHERE k = 0 AND c = 0";
  const std::vector<std::string> statements = {
      "SELECT s[7] FROM t.r" + row,
      "SELECT s[7..9], writetime(s[20]) FROM t.r WHERE k = 0",
      "UPDATE t.r SET v = 1" + row + " IF v = 1",
      "UPDATE t.r SET v = 1" + row + " IF v = 2",
      "UPDATE t.r SET s = s + {7}" + row + " IF EXISTS",
      "UPDATE t.r SET m[1] = 1" + row + " IF m[1] = 1"};
  std::map<std::string, uint64_t> before;
  for (const int elements : {150, 1500}) {
    ASSERT_EQ(
        story.Run(
            0, base::StrCat("UPDATE t.r SET v = 1, m = {1: 1}, s = ", SetOfNumbers(elements), row),
            CqlStory::Level::kAll),
        absl::OkStatus());
    for (const std::string& statement : statements) {
      const uint64_t bytes = bytes_of(statement);
      EXPECT_THAT(bytes, testing::AllOf(
                             testing::Gt(0),
                             testing::Le(before.emplace(statement, bytes).first->second * 3 / 2)))
          << statement;
    }
  }
}

}  // namespace
}  // namespace tholos::sim
