#include "cql/auth/password_authenticator.h"

#include "cql/testing/memory_node.h"
#include "gtest/gtest.h"

namespace tholos::cql::auth {
namespace {

class Passwords : public testing::Test {
 protected:
  absl::Status Bootstrap() {
    return node_.world.Run(
        authenticator_.Bootstrap("tholos", "secret", node_.world.clock().Now() + absl::Minutes(1)));
  }
  std::string Show(const std::string& statement) {
    const auto result = node_.Execute(statement);
    EXPECT_TRUE(result.ok()) << statement << ": " << result.status();
    if (!result.ok()) return "";
    std::string text;
    for (const ResultColumn& column : *std::get<RowsResult>(result->result).columns) {
      text += column.name + " " + std::string(column.type.name()) + "; ";
    }
    return text;
  }

  static std::string Plain(const std::string& role, const std::string& password) {
    return std::string(1, '\0') + role + std::string(1, '\0') + password;
  }
  absl::StatusCode LogIn(const std::string& role, const std::string& password,
                         const std::string& address = "10.0.0.1") {
    return node_.world.Run(authenticator_.Authenticate(Plain(role, password), address))
        .status()
        .code();
  }

  MemoryNode node_;
  base::NullLog log_;
  PasswordAuthenticator authenticator_{
      {node_.world.clock(), node_.world.executor(), node_.world.random(), log_, *node_.processor}};
};

constexpr char kColumns[] =
    "role text; can_login boolean; is_superuser boolean; member_of set<text>; salted_hash text; ";

TEST_F(Passwords, RolesHaveTheColumnsThatToolsRead) {
  ASSERT_TRUE(Bootstrap().ok());
  EXPECT_EQ(Show("SELECT * FROM system_auth.roles"), kColumns);
  ASSERT_TRUE(Bootstrap().ok()) << "a second start";
  const auto role =
      node_.world.Run(authenticator_.Authenticate(Plain("tholos", "secret"), "10.0.0.1"));
  ASSERT_TRUE(role.ok()) << role.status();
  EXPECT_EQ(role->role, "tholos");
}

TEST_F(Passwords, GuessingComesToAnEnd) {
  ASSERT_TRUE(Bootstrap().ok());
  const auto outcome = [&](const std::string& password, const char* address) {
    const auto role =
        node_.world.Run(authenticator_.Authenticate(Plain("tholos", password), address));
    return std::string(role.status().message());
  };
  const std::string wrong = outcome("old", "10.0.0.1");
  for (int i = 0; i < 30; ++i) (void)outcome("guess " + std::to_string(i), "10.0.0.1");
  EXPECT_EQ(outcome("another", "10.0.0.1"),
            "too many wrong passwords came from 10.0.0.1: try again later");
  EXPECT_EQ(outcome("another", "10.0.0.2"), wrong) << "another address";
  EXPECT_EQ(outcome("old", "10.0.0.1"), wrong) << "it was looked at before";
  EXPECT_EQ(outcome("secret", "10.0.0.2"), "");
  EXPECT_EQ(outcome("secret", "10.0.0.1"), "") << "known to be right";
}

TEST_F(Passwords, AProgramWithAnOldPasswordKeepsNobodyOut) {
  ASSERT_TRUE(Bootstrap().ok());
  for (int i = 0; i < 200; ++i)
    EXPECT_EQ(LogIn("tholos", "old"), absl::StatusCode::kUnauthenticated);
  const base::MonotonicTime start = node_.world.clock().Now();
  EXPECT_EQ(LogIn("tholos", "secret"), absl::StatusCode::kOk);
  EXPECT_LT(node_.world.clock().Now() - start, absl::Milliseconds(50));
}

TEST_F(Passwords, ACertificateIsARoleThatMayLogIn) {
  ASSERT_TRUE(Bootstrap().ok());
  node_.Run("INSERT INTO system_auth.roles (role, can_login) VALUES ('web', true)");
  node_.Run("INSERT INTO system_auth.roles (role, can_login) VALUES ('group', false)");
  const auto enter = [&](const char* name) {
    return node_.world.Run(authenticator_.AuthenticateCertificate(name, "10.0.0.1"));
  };
  EXPECT_EQ(enter("web")->role, "web");
  EXPECT_TRUE(absl::IsUnauthenticated(enter("group").status()));
  EXPECT_TRUE(absl::IsUnauthenticated(enter("nobody").status()));
  EXPECT_EQ(LogIn("web", ""), absl::StatusCode::kUnauthenticated) << "it has no password";
  EXPECT_EQ(LogIn("web", "x"), absl::StatusCode::kUnauthenticated);
}

TEST_F(Passwords, ATableOfAnEarlierReleaseGetsWhatItLacks) {
  node_.Run(
      "CREATE KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', "
      "'replication_factor': 1}");
  node_.Run(
      "CREATE TABLE system_auth.roles (role text PRIMARY KEY, can_login boolean, "
      "is_superuser boolean, salted_hash text)");
  ASSERT_TRUE(Bootstrap().ok());
  EXPECT_EQ(Show("SELECT * FROM system_auth.roles"), kColumns);
}

}  // namespace
}  // namespace tholos::cql::auth
