// What bind markers are called, and which type they have: as in Cassandra 5, for drivers bind by the
// names.
#include <algorithm>
#include <string>

#include "absl/strings/str_replace.h"
#include "base/strings.h"
#include "cql/testing/memory_node.h"
#include "gtest/gtest.h"

namespace tholos::cql {
namespace {

class Markers : public testing::Test {
 protected:
  void SetUp() override {
    node_.Run(
        "CREATE KEYSPACE m WITH replication = {'class': 'SimpleStrategy', "
        "'replication_factor': 1}");
    node_.Run("USE m");
    node_.Run("CREATE TYPE addr (street text, city text)");
    node_.Run(
        "CREATE TABLE t (k int, c int, d text, v int, l list<int>, m map<text, int>, "
        "s set<int>, a addr, f frozen<addr>, ts timestamp, PRIMARY KEY (k, c, d))");
    node_.Run("CREATE TABLE q (a int, b text, v int, PRIMARY KEY ((a, b)))");
  }

  std::string Of(const std::string& statement) {
    const auto info = node_.world.Run(node_.processor->Prepare(statement, {.keyspace = "m"}));
    if (!info.ok()) return info.status().ToString();
    std::string text;
    for (const ResultColumn& marker : info->parameters) {
      base::StrAppend(&text, text.empty() ? "" : "; ", marker.name, " ", marker.type.name());
    }
    return text;
  }

  MemoryNode node_;
};

TEST_F(Markers, AreCalledAsInCassandra) {
  const std::pair<const char*, const char*> kCases[] = {
      {"SELECT * FROM t WHERE token(k) > ?", "partition key token bigint"},
      {"SELECT * FROM t WHERE token(k) > token(?)", "arg0(system.token) int"},
      {"SELECT * FROM q WHERE token(a, b) > token(?, ?)",
       "arg0(system.token) int; arg1(system.token) text"},
      {"SELECT * FROM t WHERE k IN ?", "in(k) frozen<list<int>>"},
      {"SELECT * FROM t WHERE k = ? AND c IN (?, ?)", "k int; c int; c int"},
      {"SELECT * FROM t WHERE k = ? AND (c, d) IN ?",
       "k int; in(c,d) frozen<list<frozen<tuple<int, text>>>>"},
      {"SELECT * FROM t WHERE k = ? AND (c, d) IN (?, ?)",
       "k int; (c,d) frozen<tuple<int, text>>; (c,d) frozen<tuple<int, text>>"},
      {"SELECT * FROM t WHERE k = ? AND (c, d) > ?", "k int; (c,d) frozen<tuple<int, text>>"},
      {"SELECT * FROM t WHERE k = ? AND (c, d) = (?, ?)", "k int; c int; d text"},
      {"SELECT * FROM t WHERE k = ? AND (c) = ?", "k int; (c) frozen<tuple<int>>"},
      {"SELECT * FROM t WHERE k = ? AND (c) > ?", "k int; (c) frozen<tuple<int>>"},
      {"SELECT * FROM t WHERE k = ? AND (c) IN ?", "k int; in(c) frozen<list<frozen<tuple<int>>>>"},
      {"SELECT * FROM t WHERE k = ? AND (c) IN (?, ?)",
       "k int; (c) frozen<tuple<int>>; (c) frozen<tuple<int>>"},
      {"SELECT * FROM t WHERE k = ? AND (c) IN ((?), (?))", "k int; c int; c int"},
      {"SELECT * FROM t WHERE m[?] = ? ALLOW FILTERING", "key(m) text; value(m) int"},
      {"SELECT * FROM t WHERE ts > ? - 1h ALLOW FILTERING", "arg0(system._substract) timestamp"},
      {"SELECT m[?], m[?..?], s[?] FROM t", "key(m) text; key(m) text; key(m) text; value(s) int"},
      {"SELECT (int) ?, text_as_blob(?) FROM t", "[selection] int; [selection] text"},
      {"UPDATE t SET a.street = ? WHERE k = 1 AND c = 1 AND d = ''", "a.street text"},
      {"UPDATE t SET a = {street: ?, city: ?} WHERE k = 1 AND c = 1 AND d = ''",
       "a.street text; a.city text"},
      {"UPDATE t SET m[?] = ?, l[?] = ? WHERE k = 1 AND c = 1 AND d = ''",
       "key(m) text; value(m) int; idx(l) int; value(l) int"},
      {"UPDATE t USING TTL ? AND TIMESTAMP ? SET m = m - ? WHERE k = 1 AND c = 1 AND d = ''",
       "[ttl] int; [timestamp] bigint; m set<text>"},
      {"DELETE m[?], l[?], s[?] FROM t WHERE k = 1 AND c = 1 AND d = ''",
       "key(m) text; idx(l) int; value(s) int"},
      {"INSERT INTO t (k, c, d, v) VALUES (?, ?, ?, from_json(?))",
       "k int; c int; d text; arg0(system.from_json) text"},
      {"INSERT INTO t (k, c, d, f) VALUES (:k, ?, ?, {street: ?})",
       "k int; c int; d text; f.street text"},
  };
  for (const auto& [statement, markers] : kCases) EXPECT_EQ(Of(statement), markers) << statement;
}

// A tuple of one element is bound as one.
TEST_F(Markers, OfOneColumnInParenthesesTakeTuples) {
  for (int c = 1; c <= 3; ++c) {
    node_.Run(base::StrCat("INSERT INTO t (k, c, d) VALUES (1, ", c, ", 'x')"));
  }
  const auto rows = [&](const std::string& statement, std::string value) {
    QueryOptions options;
    options.values.emplace_back().value = std::move(value);
    const auto result = node_.Execute(statement, std::move(options));
    EXPECT_TRUE(result.ok()) << statement << ": " << result.status();
    return result.ok() ? std::get<RowsResult>(result->result).row_count : 0;
  };
  const std::string two({0, 0, 0, 4, 0, 0, 0, 2});
  EXPECT_EQ(rows("SELECT * FROM t WHERE k = 1 AND (c) = ?", two), 1u);
  EXPECT_EQ(rows("SELECT * FROM t WHERE k = 1 AND (c) >= ?", two), 2u);
  EXPECT_EQ(
      rows("SELECT * FROM t WHERE k = 1 AND (c) IN ?", std::string({0, 0, 0, 1, 0, 0, 0, 8}) + two),
      1u);
}

TEST_F(Markers, SelectWhatALiteralSelects) {
  for (int i = 1; i <= 3; ++i)
    node_.Run(base::StrCat("UPDATE t USING TIMESTAMP ", i, " AND TTL ", 1000 * i, " SET m['", i,
                           "'] = ", i, " WHERE k = 1 AND c = 1 AND d = 'x'"));
  const auto rows = [&](const std::string& selector, size_t markers) {
    QueryOptions options;
    for (size_t i = 0; i < markers; ++i) options.values.emplace_back().value = "2";
    const auto result =
        node_.Execute(base::StrCat("SELECT ", selector, ", m FROM t"), std::move(options));
    EXPECT_TRUE(result.ok()) << selector << ": " << result.status();
    return result.ok() ? std::get<RowsResult>(result->result).rows : "";
  };
  for (const std::string part :
       {"m[?]", "m[?..?]", "m[?..]", "m[..?]", "m[(text) ?]", "m[blob_as_text(text_as_blob(?))]"}) {
    for (const std::string& selector :
         {part, "writetime(" + part + ")", "maxwritetime(" + part + ")", "ttl(" + part + ")"})
      EXPECT_EQ(rows(selector, std::ranges::count(part, '?')),
                rows(absl::StrReplaceAll(selector, {{"?", "'2'"}}), 0))
          << selector;
  }
}

}  // namespace
}  // namespace tholos::cql
