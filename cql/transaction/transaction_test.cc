#include "cql/parser.h"
#include "cql/script.h"
#include "cql/testing/ast_print.h"
#include "cql/testing/memory_node.h"
#include "gmock/gmock.h"

namespace tholos::cql {
namespace {

class TransactionTest : public ::testing::Test {
 protected:
  TransactionTest() {
    node.Run(
        "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "1}");
    node.Run("USE ks");
    node.Run(
        "CREATE TABLE t (k int, c int, v int, b blob, l list<int>, s int STATIC, PRIMARY KEY (k, "
        "c))");
    node.Run("CREATE TABLE p (k int PRIMARY KEY, end int, commit int)");
    node.Run("INSERT INTO t (k, c, v, s) VALUES (1, 1, 10, 7)");
    node.Run("INSERT INTO t (k, c, v) VALUES (1, 2, 20)");
    node.coordinator.contentions = 2;
  }

  // The rows `a` and `b` exist, and `none` does not. Every call also checks printing and the splitting of scripts.
  std::string Run(const std::string& body, const std::vector<int32_t>& values = {}) {
    return RunAlone(
        "LET a = (SELECT * FROM t WHERE k = 1 AND c = 1); LET b = (SELECT v FROM t WHERE k = 1 AND "
        "c > 1 LIMIT 1); LET none = (SELECT v FROM t WHERE k = 1 AND c = 9); " +
            body,
        values);
  }
  std::string RunAlone(const std::string& body, const std::vector<int32_t>& values = {}) {
    const std::string text = "BEGIN TRANSACTION " + body + " COMMIT TRANSACTION;";
    EXPECT_EQ(SplitScript(text).statements.size(), 1);
    if (const auto parsed = Parse(text); parsed.ok()) {
      const auto again = Parse(AnyToCql(parsed->statement));
      EXPECT_TRUE(again.ok() && again->statement == parsed->statement)
          << AnyToCql(parsed->statement);
    }
    QueryOptions options;
    for (const int32_t value : values) options.values.push_back({data::EncodeInt(value)});
    return Show(values.empty() ? node.Execute(text, options) : node.ExecutePrepared(text, options));
  }
  std::string Values() { return Show(node.Execute("SELECT v FROM t", {})); }

  MemoryNode node;
};

TEST_F(TransactionTest, TransfersIfTheConditionHolds) {
  const std::string transfer =
      "SELECT a.v, a.v + b.v AS total; IF a.v >= ? THEN UPDATE t SET v -= ? WHERE k = ? AND c = 1; "
      "UPDATE t SET v = v + ? WHERE k = 1 AND c = 2; END IF";
  EXPECT_EQ(Run(transfer, {6, 6, 1, 6}), "[applied] | a.v | total\ntrue | 10 | 30");
  EXPECT_EQ(Run(transfer, {6, 6, 1, 6}), "[applied] | a.v | total\nfalse | 4 | 30");
  EXPECT_EQ(Values(), "v\n4\n26");
}

TEST_F(TransactionTest, EvaluatesConditions) {
  for (const auto& [condition, holds] :
       std::map<std::string, bool>{{"a IS NOT NULL AND none IS NULL", true},
                                   {"a.b IS NULL", true},
                                   {"none.v != 1", false},
                                   {"none.v < 1", false},
                                   {"9 < a.v", true},
                                   {"a.v * 2 = b.v", true},
                                   {"a.v > b.v", false},
                                   {"a.v != 10", false},
                                   {"b.v = (a.v) * 2", true},
                                   {"a.v = 10 OR a.v = 1 AND b.v = 1", true},
                                   {"(a.v = 10 OR a.v = 1) AND b.v = 1", false}})
    EXPECT_EQ(Run("IF " + condition + " THEN DELETE l FROM t WHERE k = 1 AND c = 1; END IF"),
              holds ? "[applied]\ntrue" : "[applied]\nfalse")
        << condition;
}

TEST_F(TransactionTest, TakesOneBranchAndSeesOnlyEarlierValues) {
  const std::string body =
      "IF a.v = 10 THEN UPDATE t SET v = b.v WHERE k = 1 AND c = 1; ELSE IF a.v > 0 THEN DELETE "
      "FROM t WHERE k = 1 AND c = 1; ELSE INSERT INTO t JSON '{\"k\": 1, \"c\": 1, \"v\": 5}'; END "
      "IF INSERT INTO t (k, c, v) VALUES (1, 2, a.v + 1);";
  for (const char* expected : {"v\n20\n11", "v\n21", "v\n5\nnull"}) {
    EXPECT_EQ(Run(body), "[applied]\ntrue");
    EXPECT_EQ(Values(), expected);
  }
}

TEST_F(TransactionTest, SubtractsFromLeftToRight) {
  Run("UPDATE t SET v = v - a.s - 2 * 2 + 3 WHERE k = 1 AND c = 1; UPDATE t SET v -= 5 - 1 WHERE k "
      "= 1 AND c = 2;");
  EXPECT_EQ(Values(), "v\n2\n16");
}

TEST_F(TransactionTest, UnsetColumnsAreNotWritten) {
  Run(R"(INSERT INTO t JSON '{"k": 1, "c": 1}' DEFAULT UNSET; UPDATE t SET v += 1 WHERE k = 1 AND c IN (1, 2);)");
  EXPECT_EQ(Values(), "v\n11\n21");
}

TEST(TransactionScript, NoConditionalWriteStandsAloneAfterAFaultyBeginning) {
  for (const std::string begin :
       {"BEGIN TRANSACTON", "BEGIN;", "START TRANSACTION;", "USE k BEGIN TRANSACTION", ""}) {
    const std::string text =
        begin + " LET a = (s); IF a.v = 1 THEN u; u; END IF COMMIT TRANSACTION;";
    EXPECT_THAT(SplitScript(text).statements.back().text, ::testing::HasSubstr("LET a")) << begin;
  }
}

TEST_F(TransactionTest, ReturnsRows) {
  EXPECT_EQ(Run("SELECT c, v FROM t WHERE k = 1;"), "c | v\n1 | 10\n2 | 20");
  EXPECT_EQ(RunAlone("LET x = (SELECT s FROM t WHERE k = 1); SELECT x.s;"), "x.s\n7");
  EXPECT_EQ(
      RunAlone("SELECT end FROM p WHERE k = 1; UPDATE p SET end = 3, commit = 4 WHERE k = 1;"),
      "[applied] | end\ntrue | null");
  EXPECT_EQ(
      RunAlone("LET x = (SELECT end FROM p WHERE k = 1); SELECT x.end; DELETE FROM p WHERE k = 1;"),
      "[applied] | x.end\ntrue | 3");
  EXPECT_EQ(RunAlone("SELECT end FROM p WHERE k = 1;"), "end\n(no rows)");
}

TEST_F(TransactionTest, AnErrorAppliesNothing) {
  std::string many;
  for (int i = 0; i < 61; ++i) many += "DELETE FROM t WHERE k = 1 AND c = 5;";
  for (const auto& [second, error] : std::map<std::string, std::string>{
           {"UPDATE t SET v += 1 WHERE k = 1 AND c = 1;", "write v of the same row"},
           {"DELETE FROM t WHERE k = 1 AND c = 1;", "both delete and write"},
           {"UPDATE t SET v += 1 WHERE k = 1 AND c = 9;", "which is null"},
           {"UPDATE t SET v += none.v WHERE k = 1 AND c = 2;", "null value"},
           {"UPDATE t SET v += 2147483647 WHERE k = 1 AND c = 2;", "overflow"},
           {"UPDATE t SET v -= -2147483648 WHERE k = 1 AND c = 2;", "overflow"},
           {"DELETE FROM t WHERE k = 1;", "whole primary key"},
           {"DELETE FROM t WHERE k = 1 AND c = a.v;", "cannot depend on a.v"},
           {"INSERT INTO t (k, c) VALUES (1, a.v + 1);", "cannot depend on a.v"},
           {"INSERT INTO t (k, c) VALUES (1, 3) IF NOT EXISTS;", "takes no IF"},
           {"INSERT INTO t (k, c, v) VALUES (1, 3, b.s);", "must select s"},
           {"INSERT INTO t (k, c, b) VALUES (1, 3, 0x" + std::string(2 << 20, '0') + ");",
            "1048576 bytes"},
           {many, "64 statements"}}) {
    EXPECT_THAT(Run("UPDATE t SET v -= 1 WHERE k = 1 AND c = 1; " + second),
                ::testing::HasSubstr(error));
    EXPECT_EQ(Values(), "v\n10\n20");
  }
}

}  // namespace

}  // namespace tholos::cql
