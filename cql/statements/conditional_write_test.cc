// What the transcript conditions.cql cannot show: how conditional statements are decided, their markers
// and levels, and the batches of the protocols.
#include "cql/statements/conditional_write.h"

#include <string>
#include <utility>
#include <vector>

#include "cql/testing/memory_node.h"
#include "data/types/data_type.h"
#include "data/types/elements.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cql {
namespace {

using coordinator::ConsistencyLevel;
using ::testing::HasSubstr;

BoundValue Int(int32_t value) { return {data::EncodeInt(value)}; }
BoundValue Ints(const std::vector<int32_t>& values) {
  std::vector<std::string> encoded;
  for (const int32_t value : values) encoded.push_back(data::EncodeInt(value));
  return {data::EncodeList({encoded.begin(), encoded.end()})};
}
BoundValue Null() { return {}; }
BoundValue Unset() { return {std::nullopt, true}; }

class ConditionalWriteTest : public ::testing::Test {
 protected:
  ConditionalWriteTest() {
    node.Run(
        "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', "
        "'replication_factor': 1}");
    node.Run("USE ks");
    node.Run(
        "CREATE TABLE t (k int, c int, v int, l list<int>, m map<int, int>, s int STATIC, "
        "PRIMARY KEY (k, c))");
    node.Run("INSERT INTO t (k, c, v, l, m) VALUES (1, 1, 1, [1, 2], {1: 2})");
  }

  std::string Run(const std::string& text, std::vector<BoundValue> values = {}) {
    QueryOptions options;
    options.values = std::move(values);
    return Show(node.ExecutePrepared(text, std::move(options)));
  }

  MemoryNode node;
};

constexpr std::string_view kApplied = "[applied]\ntrue";

TEST_F(ConditionalWriteTest, IsDecidedAgainWhenOthersWereFaster) {
  node.coordinator.contentions = 3;
  EXPECT_EQ(Run("UPDATE t SET v = ?, l = l + ?, m[?] = ? WHERE k = 1 AND c = 1 IF v = ?",
                {Int(2), Ints({3}), Int(5), Int(6), Int(1)}),
            kApplied);
  EXPECT_EQ(Run("UPDATE t SET l[?] = ?, l = l - ? WHERE k = 1 AND c = 1 IF l[?] = ?",
                {Int(0), Int(7), Ints({2}), Int(1), Int(2)}),
            kApplied);
  EXPECT_EQ(Run("SELECT v, l, m FROM t WHERE k = 1"), "v | l | m\n2 | [7, 3] | {1: 2, 5: 6}");
  EXPECT_EQ(Run("INSERT INTO t (k, c, v) VALUES (?, ?, ?) IF NOT EXISTS", {Int(1), Int(1), Int(9)}),
            "[applied] | k | c | s | l | m | v\nfalse | 1 | 1 | null | [7, 3] | {1: 2, 5: 6} | 2");
}

// Writes have the time of the decision, whatever the client's clock says.
TEST_F(ConditionalWriteTest, HasTheTimestampOfItsDecision) {
  QueryOptions options;
  options.timestamp = 5;
  EXPECT_EQ(Show(node.Execute("UPDATE t SET v = 2 WHERE k = 1 AND c = 1 IF v = 1", options)),
            kApplied);
  EXPECT_EQ(Run("SELECT v FROM t WHERE k = 1"), "v\n2");
}

TEST_F(ConditionalWriteTest, ReadsWhatItsConditionsAreAbout) {
  node.Run("INSERT INTO t (k, c, v) VALUES (1, 2, 1)");
  node.Run("UPDATE t SET v = 5 WHERE k = 1 AND c = 2 IF v = 1 AND s = null");
  const data::ReadCommand& one = node.coordinator.last_conditional.read;
  EXPECT_EQ(one.slices.size(), 1u);
  EXPECT_EQ(one.row_limit, 1u);
  node.Run(
      "BEGIN BATCH UPDATE t SET l[0] = 5 WHERE k = 1 AND c = 1; UPDATE t SET v = 1 WHERE k = 1 AND "
      "c = 2 IF v = 5; APPLY BATCH");
  EXPECT_EQ(node.coordinator.last_conditional.read.slices.size(), 2u);
  EXPECT_EQ(node.coordinator.last_conditional.read.row_limit, 2u);
  node.Run("UPDATE t SET s = 5 WHERE k = 1 IF s = null");
  ASSERT_EQ(node.coordinator.last_conditional.read.slices.size(), 1u);
  EXPECT_FALSE(node.coordinator.last_conditional.read.slices[0].Contains("\x40"));
}

TEST_F(ConditionalWriteTest, MayChangeNothing) {
  EXPECT_EQ(Run("UPDATE t SET l = l - [9] WHERE k = 1 AND c = 1 IF v = 1"), kApplied);
  EXPECT_EQ(Run("UPDATE t SET v = ? WHERE k = 1 AND c = 1 IF EXISTS", {Unset()}), kApplied);
  EXPECT_EQ(Run("UPDATE t SET v = ? WHERE k = 1 AND c = 2 IF EXISTS", {Unset()}),
            "[applied]\nfalse");
}

TEST_F(ConditionalWriteTest, TakesBothLevels) {
  QueryOptions options;
  options.consistency = ConsistencyLevel::kLocalOne;
  options.serial_consistency = ConsistencyLevel::kLocalSerial;
  const std::string update = "UPDATE t SET v = 1 WHERE k = 1 AND c = 1 IF EXISTS";
  EXPECT_EQ(Show(node.Execute(update, options)), kApplied);
  EXPECT_EQ(node.coordinator.last_conditional.serial, ConsistencyLevel::kLocalSerial);
  EXPECT_EQ(node.coordinator.last_options.consistency, ConsistencyLevel::kLocalOne);
  options.consistency = ConsistencyLevel::kSerial;
  EXPECT_THAT(Show(node.Execute(update, options)),
              HasSubstr("SERIAL is not supported as conditional update commit consistency"));
}

TEST_F(ConditionalWriteTest, IsSeenBySerialReadsOfOnePartition) {
  QueryOptions options;
  options.consistency = ConsistencyLevel::kLocalSerial;
  EXPECT_EQ(Show(node.Execute("SELECT v FROM t WHERE k IN (1)", options)), "v\n1");
  EXPECT_EQ(node.coordinator.last_options.consistency, ConsistencyLevel::kLocalQuorum);
  EXPECT_EQ(
      Show(node.Execute("SELECT v FROM t WHERE k IN (1, 2)", options)),
      "error invalid: SERIAL/LOCAL_SERIAL consistency may only be requested for one partition "
      "at a time");
}

TEST_F(ConditionalWriteTest, TakesMarkers) {
  struct Case {
    std::string condition;
    std::vector<BoundValue> values;
    std::string answer;
  };
  const std::string no = "[applied] | v\nfalse | 1";
  const std::string unset = "error invalid: Invalid 'unset' value in condition";
  const std::vector<Case> cases = {
      {"v = ?", {Int(1)}, std::string(kApplied)},
      {"v = ?", {Null()}, no},
      {"v != ?", {Null()}, std::string(kApplied)},
      {"v = ?", {Unset()}, unset},
      {"v > ?", {Null()}, "error invalid: Invalid comparison with null for operator \">\""},
      {"v IN (?, ?)", {Null(), Int(1)}, std::string(kApplied)},
      {"v IN (?, ?)", {Unset(), Int(1)}, std::string(kApplied)},
      {"v IN (?, ?)", {Unset(), Unset()}, no},
      {"v IN ?", {Ints({4, 1})}, std::string(kApplied)},
      {"v IN ?", {Ints({})}, no},
      {"v IN ?", {Null()}, "error invalid: Invalid null list in IN condition"},
      {"v IN ?", {Unset()}, unset},
      {"l[?] = ?", {Int(0), Int(1)}, std::string(kApplied)},
      {"l[?] = ?", {Null(), Int(1)}, "error invalid: Invalid null value for list element access"},
      {"l[?] = ?", {Unset(), Int(1)}, "error invalid: Invalid unset value for list element access"},
      {"l[?] = ?", {Int(-1), Int(1)}, "error invalid: Invalid negative list index -1"},
      {"l[?] IN ?", {Int(1), Ints({2})}, std::string(kApplied)},
      {"m[?] = ?", {Int(1), Int(2)}, std::string(kApplied)},
      {"m[?] = ?", {Null(), Int(2)}, "error invalid: Invalid null value for map element access"},
      {"m CONTAINS ?", {Int(2)}, std::string(kApplied)},
      {"m CONTAINS KEY ?", {Int(1)}, std::string(kApplied)},
      {"m CONTAINS KEY ?", {Unset()}, unset},
  };
  for (const Case& one : cases) {
    EXPECT_EQ(Run("UPDATE t SET v = 1 WHERE k = 1 AND c = 1 IF " + one.condition, one.values),
              one.answer)
        << one.condition;
  }
}

// As Cassandra calls them.
TEST_F(ConditionalWriteTest, NamesItsMarkers) {
  const auto info = node.world.Run(node.processor->Prepare(
      "UPDATE t SET v = ? WHERE k = ? AND c = ? IF v = ? AND s IN ? AND l[?] = ? AND m[?] IN ? AND "
      "m CONTAINS ? AND m CONTAINS KEY ?",
      {.keyspace = "ks"}));
  ASSERT_TRUE(info.ok()) << info.status();
  std::vector<std::string> names;
  for (const ResultColumn& parameter : info->parameters) {
    names.push_back(parameter.name + " " + std::string(parameter.type.name()));
  }
  EXPECT_THAT(names,
              testing::ElementsAre("v int", "k int", "c int", "v int", "in(s) frozen<list<int>>",
                                   "idx(l) int", "value(l) int", "key(m) int",
                                   "in(value(m)) frozen<list<int>>", "value(m) int", "key(m) int"));
  EXPECT_TRUE(info->result_columns.empty());
  EXPECT_EQ(info->partition_key_indexes, std::vector<uint16_t>{1});
}

TEST_F(ConditionalWriteTest, BatchesOfAProtocolAreOneDecision) {
  const PreparedId update = node.Prepare("UPDATE t SET v = ? WHERE k = ? AND c = ? IF v = ?");
  const auto batch = [&](int32_t key, int32_t before) {
    std::vector<BatchItem> items;
    items.push_back(BatchItem::OfText("INSERT INTO t (k, c, v) VALUES (1, 5, 5)", {}));
    items.push_back(BatchItem::OfPrepared(update, {Int(7), Int(key), Int(1), Int(before)}));
    items.push_back(BatchItem::OfText("INSERT INTO t (k, c, v) VALUES (1, ?, 5)", {Int(6)}));
    return Show(node.ExecuteBatch(BatchType::kLogged, std::move(items)));
  };
  EXPECT_EQ(batch(1, 9), "[applied] | k | c | v\nfalse | 1 | 1 | 1");
  EXPECT_EQ(Run("SELECT c FROM t WHERE k = 1"), "c\n1");
  EXPECT_EQ(batch(2, 1), "error invalid: Batch with conditions cannot span multiple partitions");
  EXPECT_EQ(batch(1, 1), kApplied);
  EXPECT_EQ(Run("SELECT c, v FROM t WHERE k = 1"), "c | v\n1 | 7\n5 | 5\n6 | 5");
  EXPECT_EQ(node.coordinator.decisions, 2);
}

// What a later ALTER TABLE ADD brings is among all columns.
TEST_F(ConditionalWriteTest, ShowsTheColumnsOfTheTableAsItIs) {
  const std::string insert = "INSERT INTO t (k, c) VALUES (1, 1) IF NOT EXISTS";
  EXPECT_THAT(Run(insert), HasSubstr("[applied] | k | c | s | l | m | v\n"));
  node.Run("ALTER TABLE t ADD a int");
  EXPECT_THAT(Run(insert), HasSubstr("[applied] | k | c | s | a | l | m | v\n"));
}

}  // namespace
}  // namespace tholos::cql
