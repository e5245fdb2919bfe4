#include "cql/auth/roles.h"

#include <string>

#include "cluster/access.h"
#include "cql/auth/hide_password.h"
#include "cql/parser.h"
#include "cql/testing/ast_print.h"
#include "cql/testing/memory_node.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "ring/features.h"

namespace tholos::cql::auth {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class RolesTest : public testing::Test {
 protected:
  void SetUp() override {
    for (const char* statement :
         {"CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
          "1}",
          "CREATE TABLE ks.t (k int PRIMARY KEY)", "CREATE ROLE root WITH SUPERUSER = true",
          "CREATE ROLE ann", "CREATE ROLE team"}) {
      EXPECT_EQ(AsNode(statement).substr(0, 5),
                std::string(statement).starts_with("CREATE ROLE") ? "OK" : "CREAT")
          << statement;
    }
  }

  std::string AsNode(const std::string& statement) { return As(Identity::Node(), statement); }
  std::string As(const std::string& role, const std::string& statement) {
    return As(Identity::Role(role), statement);
  }
  std::string As(Identity who, const std::string& statement) {
    QueryOptions options;
    options.who = std::move(who);
    return Show(node_.Execute(statement, std::move(options)));
  }

  MemoryNode node_{QueryLimits(), true};
};

constexpr char kRead[] = "SELECT * FROM ks.t";
constexpr char kRows[] = "k\n(no rows)";
constexpr char kRefused[] =
    "error unauthorized: User ann has no SELECT permission on <table ks.t> or any of its parents";

TEST_F(RolesTest, NobodyMayDoNothing) {
  EXPECT_EQ(As(Identity(), "USE ks"), "error unauthorized: You have not logged in");
  EXPECT_EQ(As("root", kRead), kRows);
  EXPECT_EQ(As("ann", kRead), kRefused);
  EXPECT_EQ(As("ann", "SELECT key FROM system.local"), "key\n'local'");
}

TEST_F(RolesTest, MembersMayWhatTheirRoleMay) {
  EXPECT_EQ(AsNode("GRANT SELECT ON KEYSPACE ks TO team"), "OK");
  EXPECT_EQ(As("ann", kRead), kRefused);
  EXPECT_EQ(AsNode("GRANT team TO ann"), "OK");
  EXPECT_EQ(As("ann", kRead), kRows);
  EXPECT_EQ(AsNode("REVOKE team FROM ann"), "OK");
  EXPECT_EQ(As("ann", kRead), kRefused);
}

TEST_F(RolesTest, RightsCostNoRead) {
  EXPECT_EQ(AsNode("GRANT SELECT ON ks.t TO ann"), "OK");
  const int before = node_.coordinator.reads;
  for (int i = 0; i < 100; ++i) EXPECT_EQ(As("ann", kRead), kRows);
  EXPECT_EQ(node_.coordinator.reads - before, 100);
}

TEST_F(RolesTest, TheirTablesAreOnlyRead) {
  EXPECT_EQ(AsNode("GRANT team TO ann"), "OK");
  EXPECT_EQ(As("root", "SELECT member FROM system_auth.role_members WHERE role = 'team'"),
            "member\n'ann'");
  EXPECT_THAT(As("ann", "SELECT * FROM system_auth.roles"), StartsWith("error unauthorized"));
  for (const char* who : {"ann", "root"}) {
    EXPECT_THAT(As(who, "UPDATE system_auth.roles SET is_superuser = true WHERE role = 'ann'"),
                StartsWith("error"));
    EXPECT_THAT(As(who, "DROP TABLE system_auth.roles"), StartsWith("error"));
  }
  EXPECT_EQ(As("ann", kRead), kRefused);
}

TEST_F(RolesTest, ARevokeThatWouldLeaveTheAccessIsRefused) {
  EXPECT_EQ(AsNode("GRANT SELECT ON KEYSPACE ks TO ann"), "OK");
  EXPECT_EQ(AsNode("REVOKE SELECT ON ks.t FROM ann"),
            "error invalid: ann would keep SELECT on <table ks.t> through the grant on <keyspace "
            "ks>. Revoke that grant first");
  EXPECT_EQ(AsNode("REVOKE SELECT ON KEYSPACE ks FROM ann"), "OK");
  for (const char* statement :
       {"CREATE TABLE ks.u (k int PRIMARY KEY, v int)",
        "CREATE MATERIALIZED VIEW ks.by_v AS SELECT * FROM ks.u WHERE v IS NOT NULL AND k IS NOT "
        "NULL PRIMARY KEY (v, k)",
        "GRANT SELECT ON ks.u TO ann", "GRANT SELECT ON ks.t TO team", "GRANT team TO ann"})
    EXPECT_THAT(AsNode(statement), testing::Not(StartsWith("error")));
  EXPECT_THAT(AsNode("REVOKE SELECT ON ks.by_v FROM ann"),
              HasSubstr("through the grant on <table ks.u>. Revoke that grant first"));
  EXPECT_THAT(AsNode("REVOKE SELECT ON ks.t FROM ann"),
              HasSubstr("to the role team. Revoke that grant or that role first"));
}

TEST_F(RolesTest, TheBuiltInRolesReadNoRowsAndCannotBeChanged) {
  EXPECT_EQ(AsNode("GRANT tholos_operator TO ann"), "OK");
  EXPECT_EQ(As("ann", kRead), kRefused);
  for (const char* statement :
       {"SELECT * FROM system_auth.roles", "SELECT * FROM system_traces.sessions",
        "GRANT tholos_operator TO team", "ALTER ROLE root WITH PASSWORD = 'mine'", "TRUNCATE ks.t"})
    EXPECT_THAT(As("ann", statement), StartsWith("error")) << statement;
  for (const char* statement :
       {"DROP ROLE tholos_monitor", "ALTER ROLE tholos_monitor WITH LOGIN = true",
        "CREATE ROLE tholos_operator", "GRANT SELECT ON ks.t TO tholos_operator",
        "GRANT root TO tholos_operator"})
    EXPECT_THAT(As("root", statement), StartsWith("error")) << statement;
}

// The stored tables of an unfinished upgrade are another implementation of the same statements.
TEST(Roles, TheLogAndTheStoredTablesAgreeOnRandomStatements) {
  const auto transcript = [](uint64_t seed, uint32_t level) {
    MemoryNode node(QueryLimits(), true);
    node.SetFormatLevel(level);
    base::RandomStream random(seed);
    const auto any = [&random](std::vector<std::string> of) { return of[random.Below(of.size())]; };
    const auto run = [&node](const std::string& statement) {
      return statement + "\n" + Show(node.Execute(statement, {.who = Identity::Node()})) + "\n";
    };
    std::string text =
        run("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', "
            "'replication_factor': 1}");
    for (int step = 0; step < 150; ++step) {
      const std::string role = any({"a", "b", "c"});
      const std::string other = any({"a", "b", "c"});
      const std::string grant = any({"SELECT ON ks.t", "ALL ON ks.t", "MODIFY ON KEYSPACE ks",
                                     "ALTER ON ROLE " + other, other});
      text += run(any({"CREATE ROLE " + role, "CREATE ROLE " + role, "DROP ROLE " + role,
                       "ALTER ROLE " + role + " WITH LOGIN = " + any({"true", "false"}),
                       "GRANT " + grant + " TO " + role, "GRANT " + grant + " TO " + role,
                       "REVOKE " + grant + " FROM " + role, "DROP TABLE ks.t",
                       "CREATE TABLE ks.t (k int PRIMARY KEY)", "CREATE SERVICE LEVEL slow",
                       "ATTACH SERVICE LEVEL slow TO " + role, "DROP SERVICE LEVEL slow"}));
      for (const char* list : {"LIST ROLES", "LIST ROLES OF a", "LIST ALL PERMISSIONS",
                               "LIST ALL ATTACHED SERVICE LEVELS"})
        text += run(list);
    }
    return text;
  };
  for (uint64_t seed = 1; seed <= 5; ++seed)
    EXPECT_EQ(transcript(seed, feature::kRoles.level), transcript(seed, feature::kRoles.level - 1));
}

TEST_F(RolesTest, NobodyMakesHimselfMoreThanHeIs) {
  for (const char* permission : {"CREATE", "ALTER", "DROP", "AUTHORIZE"}) {
    EXPECT_EQ(AsNode(std::string("GRANT ") + permission + " ON ALL ROLES TO ann"), "OK");
  }
  EXPECT_EQ(AsNode("GRANT ALL ON ALL KEYSPACES TO ann"), "OK");
  constexpr char kOfSuperuser[] =
      "error unauthorized: Only superusers can alter, drop or grant a role with superuser status";
  EXPECT_EQ(As("ann", "CREATE ROLE x WITH SUPERUSER = true"),
            "error unauthorized: Only superusers can create a role with superuser status");
  EXPECT_EQ(As("ann", "ALTER ROLE team WITH SUPERUSER = true"),
            "error unauthorized: Only superusers are allowed to alter superuser status");
  EXPECT_EQ(As("ann", "ALTER ROLE root WITH PASSWORD = 'mine'"), kOfSuperuser);
  EXPECT_EQ(As("ann", "GRANT root TO ann"), kOfSuperuser);
  EXPECT_EQ(As("ann", "DROP ROLE root"), kOfSuperuser);
  constexpr char kOwnStatus[] =
      "error unauthorized: You aren't allowed to alter your own superuser status or that of a role "
      "granted to you";
  EXPECT_EQ(As("ann", "ALTER ROLE ann WITH SUPERUSER = true"), kOwnStatus);
  EXPECT_EQ(As("root", "ALTER ROLE root WITH SUPERUSER = false"), kOwnStatus);
  EXPECT_EQ(As("root", "DROP ROLE root"),
            "error invalid: Cannot DROP primary role for current login");
}

TEST_F(RolesTest, EverybodyChangesHisOwnPassword) {
  EXPECT_EQ(As("ann", "ALTER ROLE ann WITH PASSWORD = 'new'"), "OK");
  EXPECT_EQ(As("ann", "ALTER ROLE team WITH PASSWORD = 'new'"),
            "error unauthorized: User ann has no ALTER permission on <role team> or any of its "
            "parents");
  EXPECT_EQ(As("ann", "ALTER ROLE ann WITH PASSWORD = 'new' AND LOGIN = true"),
            "error unauthorized: User ann has no ALTER permission on <role ann> or any of its "
            "parents");
}

TEST_F(RolesTest, WhoMakesATableMayDoEverythingWithItUntilItIsDropped) {
  EXPECT_EQ(AsNode("GRANT CREATE ON KEYSPACE ks TO ann"), "OK");
  EXPECT_EQ(As("ann", "CREATE TABLE ks.own (k int PRIMARY KEY)"), "CREATED TABLE ks.own");
  EXPECT_EQ(As("ann", "INSERT INTO ks.own (k) VALUES (1)"), "OK");
  EXPECT_EQ(As("ann", "GRANT SELECT ON ks.own TO team"), "OK");
  EXPECT_EQ(As("ann", "DROP TABLE ks.own"), "DROPPED TABLE ks.own");
  EXPECT_EQ(As("root", "CREATE TABLE ks.own (k int PRIMARY KEY)"), "CREATED TABLE ks.own");
  EXPECT_EQ(As("ann", "SELECT * FROM ks.own"),
            "error unauthorized: User ann has no SELECT permission on <table ks.own> or any of its "
            "parents");
}

TEST_F(RolesTest, ARoleMayBeLimitedToDatacenters) {
  // There is one, so statements name no other.
  node_.roles.Edit({cluster::PutRole{"ann", {.datacenters = {"elsewhere"}}}});
  EXPECT_EQ(As("ann", "USE ks"),
            "error unauthorized: You do not have access to this datacenter (datacenter1)");
  EXPECT_EQ(AsNode("ALTER ROLE ann WITH ACCESS TO DATACENTERS {'datacenter1'}"), "OK");
  EXPECT_EQ(As("ann", "USE ks"), "keyspace ks");
}

TEST(Roles, ParseAndPrint) {
  const struct {
    std::string_view text;
    std::string_view printed;
  } kCases[] = {
      {"create role Bob", "CREATE ROLE bob"},
      {"CREATE ROLE IF NOT EXISTS 'Bob' WITH PASSWORD = 'it''s' AND LOGIN = true AND SUPERUSER = "
       "false",
       "CREATE ROLE IF NOT EXISTS \"Bob\" WITH PASSWORD = 'it''s' AND SUPERUSER = false AND LOGIN "
       "= "
       "true"},
      {"CREATE ROLE r WITH HASHED PASSWORD = '$2a$' AND ACCESS TO DATACENTERS {'a', 'b'}",
       "CREATE ROLE r WITH HASHED PASSWORD = '$2a$' AND ACCESS TO DATACENTERS {'a', 'b'}"},
      {"CREATE ROLE r WITH ACCESS TO ALL DATACENTERS AND ACCESS FROM ALL CIDRS",
       "CREATE ROLE r WITH ACCESS TO ALL DATACENTERS"},
      {"CREATE USER Bob WITH PASSWORD 'x' SUPERUSER",
       "CREATE ROLE \"Bob\" WITH PASSWORD = 'x' AND SUPERUSER = true AND LOGIN = true"},
      {"CREATE USER bob", "CREATE ROLE bob WITH SUPERUSER = false AND LOGIN = true"},
      {"ALTER USER bob WITH HASHED PASSWORD 'x' NOSUPERUSER",
       "ALTER ROLE bob WITH HASHED PASSWORD = 'x' AND SUPERUSER = false"},
      {"ALTER ROLE IF EXISTS r WITH LOGIN = false", "ALTER ROLE IF EXISTS r WITH LOGIN = false"},
      {"DROP USER IF EXISTS bob", "DROP ROLE IF EXISTS bob"},
      {"GRANT all TO 'x'", "GRANT all TO x"},
      {"REVOKE unmask FROM x", "REVOKE unmask FROM x"},
      {"GRANT ALL ON all TO x", "GRANT ALL PERMISSIONS ON TABLE all TO x"},
      {"GRANT ALL PERMISSIONS ON KEYSPACE ks TO x", "GRANT ALL PERMISSIONS ON KEYSPACE ks TO x"},
      {"GRANT SELECT PERMISSION, MODIFY ON ks.t TO x", "GRANT SELECT, MODIFY ON TABLE ks.t TO x"},
      {"GRANT UNMASK ON ALL TABLES IN KEYSPACE ks TO x",
       "GRANT UNMASK ON ALL TABLES IN KEYSPACE ks TO x"},
      {"GRANT SELECT ON role TO x", "GRANT SELECT ON TABLE role TO x"},
      {"REVOKE ALTER ON ROLE 'R' FROM x", "REVOKE ALTER ON ROLE \"R\" FROM x"},
      {"REVOKE CREATE ON ALL KEYSPACES FROM x", "REVOKE CREATE ON ALL KEYSPACES FROM x"},
      {"GRANT EXECUTE ON ALL FUNCTIONS IN KEYSPACE ks TO x",
       "GRANT EXECUTE ON ALL FUNCTIONS IN KEYSPACE ks TO x"},
      {"LIST ROLES OF x NORECURSIVE", "LIST ROLES OF x NORECURSIVE"},
      {"LIST USERS", "LIST USERS"},
      {"LIST ALL", "LIST ALL PERMISSIONS"},
      {"LIST SELECT ON ALL ROLES OF 'x'", "LIST SELECT ON ALL ROLES OF x"},
  };
  for (const auto& c : kCases) {
    const auto parsed = Parse(c.text);
    ASSERT_TRUE(parsed.ok()) << c.text << ": " << parsed.status();
    EXPECT_EQ(AnyToCql(parsed->statement), c.printed);
    const auto again = Parse(c.printed);
    ASSERT_TRUE(again.ok()) << c.printed << ": " << again.status();
    EXPECT_TRUE(again->statement == parsed->statement) << c.text;
  }
  const auto error = [](std::string_view text) {
    return std::string(Parse(text).status().message());
  };
  EXPECT_EQ(error("CREATE ROLE r WITH LOGIN = true AND LOGIN = false"),
            "line 1:37 Multiple definition for property 'LOGIN'");
  EXPECT_EQ(error("CREATE ROLE r WITH PASSWORD = 'a' AND HASHED PASSWORD = 'b'"),
            "line 1:39 Options 'password' and 'hashed password' are mutually exclusive");
  EXPECT_EQ(error("CREATE ROLE r WITH PASSWORD = 5"), "line 1:31 expected a string, found '5'");
  EXPECT_EQ(error("CREATE ROLE ''"), "line 1:13 Role name can't be an empty string");
  EXPECT_EQ(error("GRANT x ON t TO r"), "line 1:7 expected ALL or a permission, found 'x'");
}

TEST(HidePassword, LeavesOutWhatIsSecret) {
  EXPECT_EQ(HidePassword("CREATE ROLE a WITH LOGIN = true AND PASSWORD = 'x' AND SUPERUSER = true"),
            "CREATE ROLE a WITH LOGIN = true AND PASSWORD");
  EXPECT_EQ(HidePassword("/* */ alter user a with password 'x'"),
            "/* */ alter user a with password");
  EXPECT_EQ(HidePassword("SELECT password FROM t"), "SELECT password FROM t");
  for (const char* line :
       {"create role a with password = 'x';", "USE k; ALTER USER a WITH PASSWORD 'x",
        "  AND password=$$x$$", "CREATE ROL a WITH HASHED PASSWORD = 'x'"})
    EXPECT_TRUE(MayHavePassword(line)) << line;
  EXPECT_FALSE(MayHavePassword("SELECT password FROM t WHERE k = 'x'"));
}

TEST(Resources, KeepTheirNames) {
  for (const Resource& resource :
       {Resource::AllKeyspaces(), Resource::Keyspace("ks"), Resource::AllTables("ks"),
        Resource::Table("ks", "t"), Resource::AllRoles(), Resource::Role("a/b"),
        Resource::AllFunctions(), Resource::Functions("ks")}) {
    EXPECT_EQ(Resource::FromStored(resource.Stored()), resource) << resource.Shown();
  }
  EXPECT_FALSE(Resource::FromStored("mbean/x"));
}

}  // namespace
}  // namespace tholos::cql::auth
