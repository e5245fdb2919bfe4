#include "cql/processor.h"

#include "base/errors.h"
#include "base/strings.h"
#include "cql/testing/memory_node.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cql {
namespace {

using base::RequestErrorKind;

constexpr char kKeyspace[] =
    "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}";

std::optional<RequestErrorKind> KindOf(const absl::Status& status) {
  const auto error = base::GetRequestError(status);
  return error ? std::optional(error->kind) : std::nullopt;
}

std::vector<BoundValue> Values(std::vector<std::string> values) {
  std::vector<BoundValue> bound;
  for (std::string& value : values) bound.push_back({.value = std::move(value)});
  return bound;
}

class ProcessorTest : public testing::Test {
 protected:
  void SetUp() override {
    node_.Run(kKeyspace);
    node_.Run("USE ks");
    node_.Run("CREATE TABLE t (k int, j text, c int, v text, PRIMARY KEY ((k, j), c))");
  }

  absl::StatusOr<PreparedStatementInfo> Prepare(std::string query) {
    return node_.world.Run(node_.processor->Prepare(std::move(query), {.keyspace = "ks"}));
  }
  absl::StatusOr<QueryResult> ExecutePrepared(PreparedId id, QueryOptions options) {
    options.deadline = node_.world.clock().Now() + absl::Seconds(1);
    return node_.world.Run(node_.processor->ExecutePrepared(std::move(id), std::move(options)));
  }

  MemoryNode node_;
};

TEST_F(ProcessorTest, PrepareTellsParametersAndColumns) {
  const auto info = Prepare("INSERT INTO t (c, j, k, v) VALUES (1, ?, :key, ?) USING TTL ?");
  ASSERT_TRUE(info.ok()) << info.status();
  const std::vector<ResultColumn> expected = {
      {"ks", "t", "j", data::DataType(data::TypeId::kText)},
      {"ks", "t", "key", data::DataType(data::TypeId::kInt)},
      {"ks", "t", "v", data::DataType(data::TypeId::kText)},
      {"ks", "t", "[ttl]", data::DataType(data::TypeId::kInt)}};
  EXPECT_EQ(info->parameters, expected);
  EXPECT_TRUE(info->result_columns.empty());
  EXPECT_EQ(info->partition_key_indexes, (std::vector<uint16_t>{1, 0}));
}

TEST_F(ProcessorTest, PartitionKeyIndexesNeedTheWholeKeyAsMarkers) {
  ASSERT_TRUE(node_.Execute("CREATE TABLE s (k int PRIMARY KEY)").ok());
  const std::pair<const char*, std::vector<uint16_t>> kCases[] = {
      {"SELECT v FROM t WHERE k = ? AND j = ?", {0, 1}},
      {"SELECT v FROM t WHERE c = ? AND j = ? AND k = ?", {2, 1}},
      {"SELECT v FROM t WHERE k = 1 AND j = ?", {}},
      {"SELECT v FROM t WHERE k IN (?) AND j = ?", {0, 1}},
      {"SELECT v FROM t WHERE k IN (?, ?) AND j = ?", {1, 2}},
      {"SELECT v FROM t WHERE k IN ? AND j = ?", {}},
      {"SELECT v FROM t WHERE k > ? AND k < ? AND j = ? ALLOW FILTERING", {1, 2}},
      {"SELECT v FROM t WHERE k = ? ALLOW FILTERING", {}},
      {"BEGIN BATCH DELETE FROM t WHERE k = ? AND j = ?; DELETE FROM t WHERE j = ? AND k = ?; "
       "APPLY BATCH",
       {3, 2}},
      {"BEGIN BATCH DELETE FROM t WHERE k = ? AND j = ?; DELETE FROM s WHERE k = ?; APPLY BATCH",
       {}},
      {"BEGIN BATCH APPLY BATCH", {}},
      {"BEGIN BATCH USING TIMESTAMP ? DELETE FROM s WHERE k = ?; APPLY BATCH", {}},
      {"SELECT v FROM t", {}},
      {"UPDATE t SET v = ? WHERE k = ? AND j = ? AND c = ?", {1, 2}},
      {"DELETE FROM t WHERE j = ? AND k = ?", {1, 0}},
  };
  for (const auto& [query, expected] : kCases) {
    const auto info = Prepare(query);
    ASSERT_TRUE(info.ok()) << query << info.status();
    EXPECT_EQ(info->partition_key_indexes, expected) << query;
  }
}

TEST_F(ProcessorTest, AStatementWhoseValuesAreOthersNowIsToBePreparedAgain) {
  ASSERT_TRUE(node_.Execute("CREATE TABLE s (k int PRIMARY KEY, v int)").ok());
  const auto info = Prepare("INSERT INTO s (k, v) VALUES (?, ?)");
  ASSERT_TRUE(info.ok());
  ASSERT_TRUE(node_.Execute("DROP TABLE s").ok());
  ASSERT_TRUE(node_.Execute("CREATE TABLE s (k int PRIMARY KEY, v text)").ok());
  EXPECT_EQ(KindOf(ExecutePrepared(info->id, {}).status()), RequestErrorKind::kUnprepared);
  ASSERT_TRUE(Prepare("INSERT INTO s (k, v) VALUES (?, ?)").ok());
  EXPECT_EQ(KindOf(ExecutePrepared(info->id, {}).status()), RequestErrorKind::kInvalid)
      << "values are missing";
}

// There are two nodes.
TEST_F(ProcessorTest, AFactorThatCannotBeMetGetsAWarning) {
  const auto warnings = [&](const std::string& statement) {
    const auto result = node_.Execute(statement);
    EXPECT_TRUE(result.ok()) << statement << ": " << result.status();
    return result.ok() ? result->warnings : std::vector<std::string>();
  };
  using Texts = std::vector<std::string>;
  EXPECT_EQ(warnings("CREATE KEYSPACE two WITH replication = {'class': 'SimpleStrategy', "
                     "'replication_factor': 2}"),
            Texts());
  EXPECT_EQ(
      warnings("ALTER KEYSPACE two WITH replication = {'class': 'SimpleStrategy', "
               "'replication_factor': 3}"),
      Texts{"Your replication factor 3 for keyspace two is higher than the number of nodes 2"});
  EXPECT_EQ(warnings("CREATE KEYSPACE IF NOT EXISTS two WITH replication = {'class': "
                     "'SimpleStrategy', 'replication_factor': 4}"),
            Texts());
  EXPECT_EQ(warnings("CREATE KEYSPACE three WITH replication = {'class': "
                     "'NetworkTopologyStrategy', 'datacenter1': 3}"),
            Texts{"Your replication factor 3 for keyspace three is higher than the number of nodes "
                  "2 for datacenter datacenter1"});
  EXPECT_EQ(warnings("CREATE KEYSPACE everywhere WITH replication = {'class': "
                     "'NetworkTopologyStrategy', 'replication_factor': 4}"),
            Texts{"Your replication factor 4 for keyspace everywhere is higher than the number of "
                  "nodes 2 for datacenter datacenter1"});
}

TEST_F(ProcessorTest, AlterKeyspaceIsRefusedIfItWouldKeepTheFactor) {
  const auto warnings = [&](const std::string& verb, const std::string& factors) {
    const auto result = node_.Execute(
        verb + " KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', " + factors +
        "}");
    EXPECT_TRUE(result.ok()) << factors << ": " << result.status();
    return result.ok() ? result->warnings : std::vector<std::string>();
  };
  using Texts = std::vector<std::string>;
  EXPECT_EQ(warnings("CREATE", "'replication_factor': 1"), Texts());
  EXPECT_EQ(warnings("ALTER", "'replication_factor': '01'"), Texts());
  EXPECT_THAT(node_
                  .Execute("ALTER KEYSPACE shop WITH replication = {'class': "
                           "'NetworkTopologyStrategy', 'replication_factor': 2}")
                  .status()
                  .ToString(),
              testing::HasSubstr("shop keeps the replication factor 1 in datacenter1. To change "
                                 "it, name the datacenter: 'datacenter1': 2"));
  EXPECT_EQ(warnings("ALTER", "'replication_factor': 1, 'datacenter1': 2"), Texts());
}

TEST_F(ProcessorTest, WhatFunctionsRefuseIsAnErrorOfItsOwn) {
  node_.Run("INSERT INTO t (k, j, c) VALUES (1, 'a', 0)");
  for (const char* statement :
       {"SELECT 1 / c FROM t", "INSERT INTO t (k, j, c) VALUES (1, 'a', 1 / 0)",
        "INSERT INTO t (k, j, c) VALUES (1, 'a', from_json('x'))"}) {
    const auto error = base::GetRequestError(node_.Execute(statement).status());
    ASSERT_TRUE(error.has_value()) << statement;
    EXPECT_EQ(error->kind, RequestErrorKind::kFunction) << statement;
    EXPECT_EQ(error->keyspace, "system");
    EXPECT_FALSE(error->argument_types.empty());
  }
}

TEST_F(ProcessorTest, TheIdIsThatOfTheText) {
  const auto a = Prepare("SELECT v FROM t");
  const auto b = Prepare("SELECT v FROM t");
  const auto c = Prepare("SELECT c FROM t");
  EXPECT_EQ(a->id, b->id);
  EXPECT_NE(a->id, c->id);
}

TEST_F(ProcessorTest, UnknownIdIsUnprepared) {
  EXPECT_EQ(KindOf(ExecutePrepared("0123456789abcdef", {}).status()),
            RequestErrorKind::kUnprepared);
  EXPECT_EQ(KindOf(ExecutePrepared("", {}).status()), RequestErrorKind::kUnprepared);
}

TEST_F(ProcessorTest, APreparedStatementFollowsTheSchema) {
  const auto select = Prepare("SELECT * FROM u WHERE k = ?");
  EXPECT_EQ(KindOf(select.status()), RequestErrorKind::kInvalid);
  node_.Run("CREATE TABLE u (k int PRIMARY KEY, v int)");
  const auto prepared = Prepare("SELECT * FROM u WHERE k = ?");
  ASSERT_TRUE(prepared.ok());
  node_.Run("INSERT INTO u (k, v) VALUES (1, 1)");
  const auto first = ExecutePrepared(prepared->id, {.values = Values({data::EncodeInt(1)})});
  EXPECT_EQ(Show(first), "k | v\n1 | 1");
  node_.Run("DROP TABLE u");
  EXPECT_EQ(Show(ExecutePrepared(prepared->id, {.values = Values({data::EncodeInt(1)})})),
            "error invalid: line 1:15 unconfigured table u: table u does not exist in keyspace ks");
  node_.Run("CREATE TABLE u (k bigint PRIMARY KEY, w text)");
  node_.Run("INSERT INTO u (k, w) VALUES (1, 'new')");
  // Its parameter is of another type now: only the client can know what to bind.
  EXPECT_EQ(
      KindOf(ExecutePrepared(prepared->id, {.values = Values({data::EncodeBigint(1)})}).status()),
      RequestErrorKind::kUnprepared);
  const auto again = Prepare("SELECT * FROM u WHERE k = ?");
  ASSERT_TRUE(again.ok());
  EXPECT_EQ(again->id, prepared->id);
  const auto second = ExecutePrepared(again->id, {.values = Values({data::EncodeBigint(1)})});
  EXPECT_EQ(Show(second), "k | w\n1 | 'new'");
}

TEST_F(ProcessorTest, PlansAreMadeOncePerShardAndSchema) {
  const auto analyses = [this] {
    const std::string text = node_.metrics.RenderText();
    const size_t at = text.find("tholos_cql_analyses_total{shard=\"0\"} ");
    return std::stoi(text.substr(text.find("} ", at) + 2));
  };
  const auto prepared = Prepare("SELECT v FROM t WHERE k = 1 AND j = 'a'");
  const int before = analyses();
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(ExecutePrepared(prepared->id, {}).ok());
  EXPECT_EQ(analyses(), before);
  node_.Run("CREATE TABLE other (k int PRIMARY KEY)");
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(ExecutePrepared(prepared->id, {}).ok());
  EXPECT_EQ(analyses(), before + 2);  // the CREATE itself, and the plan
}

TEST_F(ProcessorTest, AnotherShardMakesItsOwnPlan) {
  const auto prepared = Prepare("SELECT v FROM t WHERE k = 1 AND j = 'a'");
  ASSERT_TRUE(prepared.ok());
  const auto result = node_.world.Run(
      base::RunOn(node_.world.shard(1),
                  node_.processor->ExecutePrepared(
                      prepared->id, {.deadline = node_.world.clock().Now() + absl::Seconds(1)})));
  EXPECT_TRUE(result.ok()) << result.status();
}

TEST_F(ProcessorTest, ConsistencyAndDeadlineReachTheCoordinator) {
  const base::Deadline deadline = node_.world.clock().Now() + absl::Seconds(5);
  QueryOptions options{
      .consistency = coordinator::ConsistencyLevel::kAll, .deadline = deadline, .keyspace = "ks"};
  ASSERT_TRUE(
      node_.world
          .Run(node_.processor->Execute("INSERT INTO t (k, j, c) VALUES (1, 'a', 1)", options))
          .ok());
  EXPECT_EQ(node_.coordinator.last_options.consistency, coordinator::ConsistencyLevel::kAll);
  EXPECT_EQ(node_.coordinator.last_options.deadline, deadline);
}

// `l[0] = 1` reads the list first: with the client's clock, as everything else of the request.
TEST_F(ProcessorTest, AListIsReadByTheClientsClock) {
  ASSERT_TRUE(node_.Execute("CREATE TABLE lists (k int PRIMARY KEY, l list<int>)").ok());
  const auto run = [this](const char* statement, int64_t now_seconds) {
    return node_.Execute(statement, {.now_seconds = now_seconds}).status();
  };
  ASSERT_TRUE(run("INSERT INTO lists (k, l) VALUES (1, [5]) USING TTL 10", 1000).ok());
  EXPECT_EQ(KindOf(run("UPDATE lists SET l[0] = 6 WHERE k = 1", 1011)), RequestErrorKind::kInvalid);
  EXPECT_TRUE(run("UPDATE lists SET l[0] = 7 WHERE k = 1", 1009).ok());
}

TEST_F(ProcessorTest, AnAggregateStopsAtTheDeadline) {
  for (int i = 0; i < 5; ++i) {
    node_.Run(base::StrCat("INSERT INTO t (k, j, c) VALUES (1, 'a', ", i, ")"));
  }
  node_.coordinator.rows_max = 1;
  QueryOptions options{.deadline = node_.world.clock().Now() - absl::Seconds(1), .keyspace = "ks"};
  const auto result = node_.world.Run(node_.processor->Execute("SELECT count(*) FROM t", options));
  EXPECT_EQ(KindOf(result.status()), RequestErrorKind::kTimeout);
}

TEST_F(ProcessorTest, APagingStateContinuesAnyStatementOnItsTableAndOnlySkipsRows) {
  node_.Run("CREATE TABLE p (k int, c int, PRIMARY KEY (k, c))");
  node_.Run("CREATE TABLE other (k int, c int, PRIMARY KEY (k, c))");
  for (int i = 0; i < 15; ++i) {
    node_.Run(base::StrCat("INSERT INTO p (k, c) VALUES (", i / 5, ", ", i % 5, ")"));
  }
  // The tokens of the partitions are in the order 1, 0, 2. The state is behind row 1 of partition 0.
  QueryOptions next{.page_size = 100};
  next.paging_state = node_.Rows("SELECT c FROM p", {.page_size = 7}).paging_state;
  const std::pair<std::string, size_t> cases[] = {{"", 8},
                                                  {"LIMIT 2", 2},
                                                  {"WHERE k = 0", 3},
                                                  {"WHERE k = 0 AND c > 0", 3},
                                                  {"WHERE k = 0 AND c > 3", 1},
                                                  {"WHERE k = 0 AND c < 1", 0},
                                                  {"WHERE k = 0 AND c = 1", 0},
                                                  {"WHERE k = 0 ORDER BY c DESC", 1},
                                                  {"WHERE k IN (-1, 0, 2)", 8},
                                                  {"WHERE token(k) > token(0)", 5},
                                                  {"WHERE token(k) <= token(1)", 0},
                                                  {"WHERE c = 0 ALLOW FILTERING", 1}};
  for (const auto& [rest, rows] : cases) {
    EXPECT_EQ(node_.Rows("select k, c from p " + rest, next).row_count, rows) << rest;
  }
  for (const char* statement : {"SELECT c FROM other", "SELECT c FROM p WHERE k = 1"}) {
    EXPECT_EQ(KindOf(node_.Execute(statement, next).status()), RequestErrorKind::kInvalid);
  }
  next.paging_state[3] ^= 1;
  EXPECT_EQ(KindOf(node_.Execute("SELECT c FROM p", next).status()), RequestErrorKind::kInvalid);
}

TEST_F(ProcessorTest, AFullLastPageCarriesAPagingState) {
  for (int k = 0; k < 2; ++k) {
    node_.Run(base::StrCat("INSERT INTO t (k, j, c) VALUES (", k, ", 'a', 0)"));
  }
  for (const char* statement : {"SELECT c FROM t WHERE c >= 0 AND j = 'a' ALLOW FILTERING",
                                "SELECT c FROM t WHERE k IN (0, 1) AND j = 'a'"}) {
    const std::string state = node_.Rows(statement, {.page_size = 2}).paging_state;
    ASSERT_FALSE(state.empty()) << statement;
    const RowsResult last = node_.Rows(statement, {.page_size = 2, .paging_state = state});
    EXPECT_EQ(last.row_count, 0u);
    EXPECT_TRUE(last.paging_state.empty());
  }
}

TEST_F(ProcessorTest, OneKeyInSeveralTablesOfAKeyspaceHasNoBatchLimit) {
  node_.Run(
      "CREATE KEYSPACE far WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
      "1}");
  for (const char* table : {"a", "b", "far.a"}) {
    node_.Run(base::StrCat("CREATE TABLE ", table, " (k int PRIMARY KEY, v text)"));
  }
  const auto batch = [this](std::string_view table, int key) {
    return node_.Execute(base::StrCat("BEGIN BATCH INSERT INTO a (k, v) VALUES (1, '",
                                      std::string(100'000, 'v'), "'); INSERT INTO ", table,
                                      " (k, v) VALUES (", key, ", ''); APPLY BATCH"));
  };
  const auto same = batch("b", 1);
  ASSERT_TRUE(same.ok()) << same.status();
  EXPECT_TRUE(same->warnings.empty());
  EXPECT_EQ(KindOf(batch("b", 2).status()), RequestErrorKind::kInvalid);
  EXPECT_EQ(KindOf(batch("far.a", 1).status()), RequestErrorKind::kInvalid);
}

// A paging state of more partitions than the values of this execution name.
TEST_F(ProcessorTest, PagingStatesOfOtherValuesDoNoHarm) {
  const auto prepared = Prepare("SELECT c FROM t WHERE k IN (?, ?) AND j = 'a'");
  for (int i = 0; i < 4; ++i) {
    node_.Run(base::StrCat("INSERT INTO t (k, j, c) VALUES (2, 'a', ", i, ")"));
  }
  QueryOptions options{.values = Values({data::EncodeInt(1), data::EncodeInt(2)}), .page_size = 1};
  auto page = ExecutePrepared(prepared->id, options);
  ASSERT_TRUE(page.ok());
  options.paging_state = std::get<RowsResult>(page->result).paging_state;
  options.values = Values({data::EncodeInt(1), data::EncodeInt(1)});
  EXPECT_EQ(KindOf(ExecutePrepared(prepared->id, options).status()), RequestErrorKind::kInvalid);
}

TEST(ProcessorLimits, APageGrowsWhileItGetsMemoryAndWarnsIfItIsShort) {
  MemoryNode node({.native_page_bytes_max = 6 << 20});
  node.Run(kKeyspace);
  node.Run("CREATE TABLE ks.t (k int PRIMARY KEY, v text)");
  for (int k = 0; k < 8; ++k)
    node.Run(base::StrCat("INSERT INTO ks.t (k, v) VALUES (", k, ", '", std::string(1 << 20, 'v'),
                          "')"));
  const auto page = [&node](uint32_t size, PageMemory memory) {
    const QueryResult result =
        node.Execute("SELECT v FROM ks.t", {.page_size = size, .page_memory = std::move(memory)})
            .value();
    return base::StrCat(std::get<RowsResult>(result.result).row_count,
                        result.warnings.empty() ? "" : result.warnings[0]);
  };
  const auto plenty = [](size_t) { return true; };
  EXPECT_EQ(page(5, plenty), "5");
  EXPECT_THAT(page(100, plenty), testing::ContainsRegex("^6.* native_page_bytes_max"));
  EXPECT_THAT(page(100, [](size_t bytes) { return bytes < (5 << 20); }),
              testing::ContainsRegex("^4.* client_memory"));
  EXPECT_THAT(page(100, nullptr), testing::ContainsRegex("^2.* page_bytes_max"));
}

TEST(ProcessorLimits, AreKept) {
  MemoryNode node({.statement_bytes_max = 300,
                   .value_bytes_max = 10,
                   .in_product_max = 4,
                   .table_columns_max = 3,
                   .page_rows_max = 3,
                   .page_bytes_max = 30,
                   .filtered_rows_max = 2});
  node.Run(kKeyspace);
  node.Run("USE ks");
  node.Run("CREATE TABLE t (k int, c int, v text, PRIMARY KEY (k, c))");
  EXPECT_EQ(Show(node.Execute("SELECT " + std::string(300, ' '))),
            "error invalid: line 1:1 the statement has 307 bytes, the limit is 300");
  EXPECT_EQ(Show(node.Execute("CREATE TABLE u (k int PRIMARY KEY, a int, b int, c int)")),
            "error invalid: line 1:1 the table has 4 columns, the limit is 3");
  EXPECT_EQ(Show(node.Execute("INSERT INTO t (k, c, v) VALUES (1, 1, ?)",
                              {.values = Values({std::string(11, 'x')})})),
            "error invalid: bind marker 1 (v): a value of 11 bytes, the limit is 10");
  EXPECT_EQ(
      Show(node.Execute("SELECT v FROM t WHERE k IN (1, 2, 3, 4, 5)")),
      "error invalid: the IN lists of the statement select at least 5 partitions, the limit is 4");
  EXPECT_TRUE(node.Execute("SELECT v FROM t WHERE k IN (1, 2, 3, 4, 4)").ok());
  EXPECT_EQ(Show(node.Execute("SELECT v FROM t WHERE k = 1 AND c IN (1, 2, 3, 4, 5)")),
            "error invalid: the IN lists of the statement select at least 5 rows, the limit is 4");
  for (int i = 0; i < 5; ++i) {
    node.Run(base::StrCat("INSERT INTO t (k, c, v) VALUES (1, ", i, ", 'v", i, "')"));
  }
  EXPECT_EQ(node.Rows("SELECT c FROM t", {.page_size = 1000}).row_count, 3u);
  // Each of these rows counts 20 bytes.
  EXPECT_EQ(node.Rows("SELECT c, v, v FROM t", {.page_size = 1000}).row_count, 2u);
  node.coordinator.rows_max = 2;
  const RowsResult filtered = node.Rows("SELECT c FROM t WHERE v > 'v1' ALLOW FILTERING");
  EXPECT_EQ(filtered.row_count, 2u) << "and looks at no more";
  EXPECT_FALSE(filtered.paging_state.empty());
}

// Whatever the limits of pages are.
TEST(ProcessorLimits, AnUnpagedResultIsWholeOrAnError) {
  MemoryNode node({.page_rows_max = 3, .page_bytes_max = 100, .unpaged_bytes_max = 2000});
  node.Run(kKeyspace);
  node.Run("CREATE TABLE ks.t (k int, c int, v text, PRIMARY KEY (k, c))");
  for (int i = 0; i < 60; ++i) {
    node.Run(base::StrCat("INSERT INTO ks.t (k, c, v) VALUES (", i % 2, ", ", i, ", 'value')"));
  }
  node.coordinator.rows_max = 7;
  const auto unpaged = [&](const std::string& query) {
    const absl::StatusOr<QueryResult> result = node.Execute(query, {.unpaged = true});
    if (!result.ok()) return Show(result);
    const auto& rows = std::get<RowsResult>(result->result);
    EXPECT_TRUE(rows.paging_state.empty()) << query;
    return base::StrCat(rows.row_count);
  };
  EXPECT_EQ(unpaged("SELECT c, v FROM ks.t"), "60");
  EXPECT_EQ(unpaged("SELECT c, v FROM ks.t LIMIT 50"), "50");
  EXPECT_EQ(unpaged("SELECT c, v FROM ks.t WHERE v = 'value' ALLOW FILTERING"), "60");
  EXPECT_EQ(unpaged("SELECT c, count(*) FROM ks.t GROUP BY k, c"), "60");
  EXPECT_EQ(unpaged("SELECT c, v FROM ks.t WHERE k IN (0, 1) ORDER BY c DESC"), "60");
  EXPECT_EQ(unpaged("SELECT c, count(*) FROM ks.t WHERE k IN (0, 1) GROUP BY k, c ORDER BY c"),
            "60");
  EXPECT_EQ(unpaged("SELECT count(*) FROM ks.t"), "1");
  const std::string too_large = unpaged("SELECT c, v, v, v, v FROM ks.t");
  EXPECT_THAT(too_large, testing::HasSubstr("error invalid: the result has more than 1"));
  EXPECT_THAT(too_large, testing::HasSubstr("(unpaged_bytes_max): set a page size"));
}

TEST(Prepare, GivesOneIdWhereAStatementNamesItsKeyspace) {
  MemoryNode node;
  node.Run(kKeyspace);
  node.Run("CREATE TABLE ks.t (k int PRIMARY KEY)");
  const auto id = [&](const std::string& query, const std::string& keyspace) {
    const auto info = node.world.Run(node.processor->Prepare(query, {.keyspace = keyspace}));
    EXPECT_TRUE(info.ok()) << query << info.status();
    return info.ok() ? info->id : PreparedId();
  };
  for (const char* query :
       {"SELECT k FROM ks.t", "INSERT INTO ks.t (k) VALUES (?)", "DELETE FROM ks.t WHERE k = 1",
        "BEGIN BATCH INSERT INTO ks.t (k) VALUES (1); DELETE FROM ks.t WHERE k = 2; APPLY BATCH"}) {
    EXPECT_EQ(id(query, ""), id(query, "ks")) << query;
    EXPECT_EQ(id(query, ""), id(query, "other")) << query;
  }
  node.Run("CREATE KEYSPACE other WITH replication = {'class': 'SimpleStrategy'}");
  node.Run("CREATE TABLE other.t (k int PRIMARY KEY)");
  EXPECT_NE(id("SELECT k FROM t", "ks"), id("SELECT k FROM t", "other"));
}

TEST(ProcessorLimits, KeysAreAtMost64KiB) {
  MemoryNode node;
  node.Run(kKeyspace);
  node.Run("CREATE TABLE ks.t (k text, c text, PRIMARY KEY (k, c))");
  const std::string insert = "INSERT INTO ks.t (k, c) VALUES (?, ?)";
  EXPECT_TRUE(node.Execute(insert, {.values = Values({std::string(65535, 'x'), "c"})}).ok());
  EXPECT_EQ(
      KindOf(node.Execute(insert, {.values = Values({std::string(65536, 'x'), "c"})}).status()),
      RequestErrorKind::kInvalid);
  EXPECT_EQ(
      KindOf(node.Execute(insert, {.values = Values({"k", std::string(65536, 'x')})}).status()),
      RequestErrorKind::kInvalid);
}

TEST(ProcessorLimits, PreparedStatementsAreForgotten) {
  MemoryNode node({.prepared_bytes_max = 2000, .prepared_plan_bytes_max = 10000});
  node.Run(kKeyspace);
  node.Run("CREATE TABLE ks.t (k int PRIMARY KEY)");
  std::vector<PreparedId> ids;
  for (int i = 0; i < 50; ++i) {
    const auto info = node.world.Run(
        node.processor->Prepare(base::StrCat("SELECT k FROM ks.t WHERE k = ", i), {}));
    ASSERT_TRUE(info.ok());
    ids.push_back(info->id);
  }
  const QueryOptions options{.deadline = node.world.clock().Now() + absl::Seconds(1)};
  const auto run = [&](const PreparedId& id) {
    return node.world.Run(node.processor->ExecutePrepared(id, options)).status();
  };
  EXPECT_EQ(KindOf(run(ids.front())), RequestErrorKind::kUnprepared);
  EXPECT_TRUE(run(ids.back()).ok());
}

}  // namespace
}  // namespace tholos::cql
