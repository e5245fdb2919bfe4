// Every statement that there is, with every permission that there is: it runs exactly when the rule in
// the table below says so. A new kind of statement needs a line there.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/errors.h"
#include "cql/parser.h"
#include "cql/testing/memory_node.h"
#include "gtest/gtest.h"

namespace tholos::cql::auth {
namespace {

using enum Permission;

// As GRANT names both: {kSelect, "TABLE ks.t"}.
using Grant = std::pair<Permission, std::string>;

struct Case {
  std::string statement;
  std::vector<Grant> needs;  // all of them, each on the resource or on one above it
};

const std::string kTable = "TABLE ks.t";
const std::string kTables = "ALL TABLES IN KEYSPACE ks";

const std::vector<Case>& Cases() {
  static const auto& cases = *new std::vector<Case>{
      {"SELECT * FROM ks.t", {{kSelect, kTable}}},
      {"SELECT key FROM system.local", {}},
      {"INSERT INTO ks.t (k, v) VALUES (1, 2)", {{kModify, kTable}}},
      {"UPDATE ks.t SET v = 1 WHERE k = 1", {{kModify, kTable}}},
      {"DELETE FROM ks.t WHERE k = 1", {{kModify, kTable}}},
      {"UPDATE ks.t SET v = 1 WHERE k = 1 IF v = 2", {{kModify, kTable}, {kSelect, kTable}}},
      {"INSERT INTO ks.t (k) VALUES (1) IF NOT EXISTS", {{kModify, kTable}, {kSelect, kTable}}},
      {"BEGIN BATCH INSERT INTO ks.t (k) VALUES (1); DELETE FROM ks.u WHERE k = 1; APPLY BATCH",
       {{kModify, kTable}, {kModify, "TABLE ks.u"}}},
      {"BEGIN TRANSACTION SELECT v FROM ks.t WHERE k = 1; COMMIT TRANSACTION", {{kSelect, kTable}}},
      {"BEGIN TRANSACTION DELETE FROM ks.t WHERE k = 1; COMMIT TRANSACTION", {{kModify, kTable}}},
      {"BEGIN TRANSACTION LET a = (SELECT v FROM ks.t WHERE k = 1); DELETE FROM ks.t WHERE k = 1; "
       "COMMIT TRANSACTION",
       {{kModify, kTable}, {kSelect, kTable}}},
      {"TRUNCATE ks.t", {{kModify, kTable}}},
      {"USE ks", {}},
      {"DESCRIBE KEYSPACE ks", {}},
      {"CREATE KEYSPACE n WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
       {{kCreate, "ALL KEYSPACES"}}},
      {"ALTER KEYSPACE ks WITH durable_writes = false", {{kAlter, "KEYSPACE ks"}}},
      {"DROP KEYSPACE ks", {{kDrop, "KEYSPACE ks"}}},
      {"CREATE TABLE ks.n (k int PRIMARY KEY)", {{kCreate, kTables}}},
      {"ALTER TABLE ks.t ADD n int", {{kAlter, kTable}}},
      {"DROP TABLE ks.t", {{kDrop, kTable}}},
      {"CREATE INDEX i ON ks.t (v)", {{kAlter, kTable}}},
      {"DROP INDEX ks.by_w", {{kAlter, kTable}}},
      {"CREATE MATERIALIZED VIEW ks.n AS SELECT * FROM ks.t WHERE v > 0 PRIMARY KEY (v, k)",
       {{kAlter, kTable}}},
      {"CREATE TYPE ks.n (a int)", {{kCreate, kTables}}},
      {"ALTER TYPE ks.y ADD n int", {{kAlter, kTables}}},
      {"DROP TYPE ks.y", {{kDrop, kTables}}},
      {"DROP FUNCTION IF EXISTS ks.f", {}},
      {"CREATE ROLE n", {{kCreate, "ALL ROLES"}}},
      {"ALTER ROLE r WITH LOGIN = true", {{kAlter, "ROLE r"}}},
      {"DROP ROLE r", {{kDrop, "ROLE r"}}},
      {"GRANT r TO s", {{kAuthorize, "ROLE r"}}},
      {"GRANT SELECT ON ks.t TO r", {{kAuthorize, kTable}, {kSelect, kTable}}},
      {"REVOKE DROP ON ROLE s FROM r", {{kAuthorize, "ROLE s"}, {kDrop, "ROLE s"}}},
      {"LIST ROLES", {}},
      {"LIST ALL SERVICE LEVELS", {{kDescribe, "ALL ROLES"}}},
      {"CANCEL STATEMENTS OF me", {}},
      {"LIST ROLES OF r", {{kDescribe, "ALL ROLES"}}},
      {"LIST ALL PERMISSIONS OF me", {}},
      {"LIST ALL PERMISSIONS", {{kDescribe, "ALL ROLES"}}},
  };
  return cases;
}

// The next resource above, as GRANT names it; "": none.
std::string Above(const std::string& resource) {
  if (resource.starts_with("TABLE ks.")) return kTables;
  if (resource == kTables) return "KEYSPACE ks";
  if (resource.starts_with("KEYSPACE")) return "ALL KEYSPACES";
  return resource.starts_with("ROLE") ? "ALL ROLES" : "";
}

bool Covers(const Grant& held, const Grant& need) {
  for (std::string at = need.second; !at.empty(); at = Above(at)) {
    if (held.first == need.first && held.second == at) return true;
  }
  return false;
}

bool IsAllowed(const std::vector<Grant>& held, const std::vector<Grant>& needs) {
  return std::ranges::all_of(needs, [&](const Grant& need) {
    return std::ranges::any_of(held, [&](const Grant& each) { return Covers(each, need); });
  });
}

std::vector<Grant> AllGrants() {
  const std::pair<std::string, Resource> kResources[] = {
      {"ALL KEYSPACES", Resource::AllKeyspaces()},
      {"KEYSPACE ks", Resource::Keyspace("ks")},
      {kTables, Resource::AllTables("ks")},
      {kTable, Resource::Table("ks", "t")},
      {"TABLE ks.u", Resource::Table("ks", "u")},
      {"ALL ROLES", Resource::AllRoles()},
      {"ROLE r", Resource::Role("r")},
      {"ROLE s", Resource::Role("s")},
      {"ALL FUNCTIONS", Resource::AllFunctions()}};
  std::vector<Grant> all;
  for (const auto& [name, resource] : kResources) {
    for (const Permission permission : resource.Applicable().List()) {
      all.emplace_back(permission, name);
    }
  }
  return all;
}

enum class Way { kPlain, kPrepared, kBatch };

class Matrix : public testing::Test {
 protected:
  void SetUp() override { MakeNode(); }

  void MakeNode() {
    node_.reset();  // a thread is on one shard
    node_ = std::make_unique<MemoryNode>(QueryLimits(), true);
    AsNode(
        "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', "
        "'replication_factor': 1}");
    for (const char* statement :
         {"CREATE TABLE ks.t (k int PRIMARY KEY, v int, w int)", "CREATE INDEX by_w ON ks.t (w)",
          "CREATE TABLE ks.u (k int PRIMARY KEY)", "CREATE TYPE ks.y (a int)", "CREATE ROLE me",
          "CREATE ROLE r", "CREATE ROLE s"}) {
      AsNode(statement);
    }
  }

  void AsNode(const std::string& statement) {
    QueryOptions options;
    options.who = Identity::Node();
    const auto result = node_->Execute(statement, std::move(options));
    ASSERT_TRUE(result.ok()) << statement << ": " << result.status();
  }

  absl::StatusOr<QueryResult> AsMe(const std::string& statement, Way way) {
    QueryOptions options;
    options.who = Identity::Role("me");
    switch (way) {
      case Way::kPlain:
        return node_->Execute(statement, std::move(options));
      case Way::kPrepared:
        return node_->ExecutePrepared(statement, std::move(options));
      case Way::kBatch:
        return node_->ExecuteBatch(BatchType::kLogged, {BatchItem::OfText(statement, {})},
                                   std::move(options));
    }
    return absl::InternalError("");
  }

  // Runs it with these permissions alone. What ran may have changed anything: the next one has a node
  // of its own.
  void Check(const Case& c, const std::vector<Grant>& held, Way way) {
    std::string shown;
    for (const auto& [permission, resource] : held) {
      const std::string what = std::string(PermissionName(permission)) + " ON " + resource;
      AsNode("GRANT " + what + " TO me");
      shown += what + "; ";
    }
    const auto result = AsMe(c.statement, way);
    const bool allowed = IsAllowed(held, c.needs);
    const auto error = base::GetRequestError(result.status());
    const bool refused = error && error->kind == base::RequestErrorKind::kUnauthorized;
    EXPECT_EQ(refused, !allowed) << c.statement << " with " << shown << ": " << result.status();
    EXPECT_EQ(result.ok(), allowed) << c.statement << " with " << shown << ": " << result.status();
    ++checked_;
    if (!refused) return MakeNode();
    for (const auto& [permission, resource] : held) {
      AsNode("REVOKE " + std::string(PermissionName(permission)) + " ON " + resource + " FROM me");
    }
  }

  std::unique_ptr<MemoryNode> node_;
  int checked_ = 0;
};

TEST_F(Matrix, HasEveryKindOfStatement) {
  std::set<size_t> kinds;
  for (const Case& c : Cases()) {
    const auto parsed = Parse(c.statement);
    ASSERT_TRUE(parsed.ok()) << c.statement << ": " << parsed.status();
    kinds.insert(parsed->statement.index());
  }
  EXPECT_EQ(kinds.size(), std::variant_size_v<Statement>);
}

TEST_F(Matrix, EveryStatementRunsExactlyWithWhatItNeeds) {
  const std::vector<Grant> all = AllGrants();
  for (const Case& c : Cases()) {
    for (const Way way : {Way::kPlain, Way::kPrepared}) {
      Check(c, {}, way);
      if (c.needs.size() > 1) Check(c, c.needs, way);
    }
    if (c.needs.empty()) continue;
    for (const Grant& grant : all) Check(c, {grant}, Way::kPlain);
  }
  std::printf("%d statements with and without permissions\n", checked_);
}

TEST_F(Matrix, BatchesOfProtocolsNeedWhatTheirStatementsNeed) {
  for (const char* statement :
       {"INSERT INTO ks.t (k) VALUES (1)", "UPDATE ks.t SET v = 1 WHERE k = 1",
        "DELETE FROM ks.t WHERE k = 1"}) {
    const Case c{statement, {{kModify, kTable}}};
    Check(c, {}, Way::kBatch);
    Check(c, {{kSelect, kTable}}, Way::kBatch);
    Check(c, c.needs, Way::kBatch);
  }
}

}  // namespace
}  // namespace tholos::cql::auth
