#include "cql/auth/anonymous_role.h"

#include <string>

#include "cql/testing/memory_node.h"
#include "gtest/gtest.h"

namespace tholos::cql::auth {
namespace {

constexpr AnonymousRole::Options kPasswordsOnly = {.asks_for_passwords = true};

class AnonymousRoleTest : public testing::Test {
 protected:
  std::string AsNode(const std::string& statement) {
    QueryOptions options;
    options.who = Identity::Node();
    const auto result = node_.Execute(statement, std::move(options));
    EXPECT_TRUE(result.ok()) << statement << ": " << result.status();
    return Show(result);
  }
  void CreateAdmin() { AsNode("CREATE ROLE admin WITH SUPERUSER = true AND LOGIN = true"); }
  // Earlier releases create the same tables, without the comment.
  void MakeTablesOld() { AsNode("ALTER TABLE system_auth.roles WITH comment = ''"); }
  std::string StoredAnonymous() {
    return AsNode("SELECT is_superuser, can_login FROM system_auth.roles WHERE role = 'anonymous'");
  }
  // Starts a node with these settings, and returns whether it admits a client without a login.
  bool StartAndAdmit(AnonymousRole::Options options) {
    node_.world.RunFor(absl::Seconds(3));  // The cached rights expire.
    AnonymousRole role(options, {node_.world.clock(), node_.metrics, log_, *node_.processor,
                                 node_.schema, [this] { return node_.state.Get(); }});
    node_.world.Run(role.Start());
    const absl::Status admitted =
        node_.world.Run(role.Admit(node_.world.clock().Now() + absl::Seconds(5)));
    node_.world.Run(role.Stop());
    EXPECT_TRUE(admitted.ok() || absl::IsPermissionDenied(admitted)) << admitted;
    return admitted.ok();
  }

  MemoryNode node_;
  base::NullLog log_;
};

TEST_F(AnonymousRoleTest, ANewClusterNeverGetsIt) {
  EXPECT_FALSE(StartAndAdmit(kPasswordsOnly));
  CreateAdmin();
  EXPECT_EQ(node_.state.Get()->schema().FindTable("system_auth", "roles")->comment, kRolesComment);
  EXPECT_FALSE(StartAndAdmit(kPasswordsOnly));
}

TEST_F(AnonymousRoleTest, TheUpgradeCreatesItAndADropIsFinal) {
  CreateAdmin();
  MakeTablesOld();
  EXPECT_TRUE(StartAndAdmit(kPasswordsOnly));
  EXPECT_EQ(StoredAnonymous(), "is_superuser | can_login\ntrue | false");
  EXPECT_TRUE(StartAndAdmit(kPasswordsOnly));
  AsNode("DROP ROLE anonymous");
  EXPECT_FALSE(StartAndAdmit(kPasswordsOnly));
  EXPECT_EQ(StoredAnonymous(), "is_superuser | can_login\n(no rows)");

  // An old disk brings the row back after its tombstone has been purged.
  AsNode("INSERT INTO system_auth.roles (role, is_superuser) VALUES ('anonymous', true)");
  EXPECT_FALSE(StartAndAdmit(kPasswordsOnly));

  AsNode("DROP ROLE anonymous");
  AsNode("CREATE ROLE anonymous");
  EXPECT_TRUE(StartAndAdmit(kPasswordsOnly));
}

TEST_F(AnonymousRoleTest, PasswordsThatAreTurnedOnAfterTheUpgradeCloseThePort) {
  CreateAdmin();
  MakeTablesOld();
  StartAndAdmit({});
  EXPECT_FALSE(StartAndAdmit(kPasswordsOnly));
}

TEST_F(AnonymousRoleTest, PasswordsThatAreTurnedOnWithTheUpgradeCloseThePort) {
  AsNode("CREATE ROLE reader");
  MakeTablesOld();
  EXPECT_FALSE(StartAndAdmit(kPasswordsOnly));
  CreateAdmin();
  EXPECT_FALSE(StartAndAdmit(kPasswordsOnly));
}

TEST_F(AnonymousRoleTest, AClusterThatWasClosedStaysClosed) {
  CreateAdmin();
  MakeTablesOld();
  EXPECT_FALSE(StartAndAdmit({.asks_for_passwords = true, .enforces_permissions = true}));
  EXPECT_FALSE(StartAndAdmit(kPasswordsOnly));
}

TEST_F(AnonymousRoleTest, ARoleThatTheOperatorMadeStaysAsItIs) {
  CreateAdmin();
  AsNode("CREATE ROLE anonymous");
  MakeTablesOld();
  EXPECT_TRUE(StartAndAdmit(kPasswordsOnly));
  EXPECT_EQ(StoredAnonymous(), "is_superuser | can_login\nfalse | false");
}

}  // namespace
}  // namespace tholos::cql::auth
