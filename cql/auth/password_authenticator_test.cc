#include "cql/auth/password_authenticator.h"

#include "cql/testing/memory_node.h"
#include "gtest/gtest.h"

namespace tholos::cql::auth {
namespace {

class Passwords : public testing::Test {
 protected:
  void SetUp() override {
    node_.Run("CREATE ROLE tholos WITH LOGIN = true AND PASSWORD = 'secret'");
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
  PasswordAuthenticator authenticator_{{node_.world.clock(), node_.world.executor(),
                                        node_.world.random(), node_.processor->roles()}};
};

TEST_F(Passwords, GuessingComesToAnEnd) {
  const auto outcome = [&](const std::string& password, const char* address) {
    const auto role =
        node_.world.Run(authenticator_.Authenticate(Plain("tholos", password), address));
    return std::string(role.status().message());
  };
  const std::string wrong = outcome("old", "10.0.0.1");
  for (int i = 0; i < 30; ++i) (void)outcome("guess " + std::to_string(i), "10.0.0.1");
  EXPECT_EQ(outcome("secret", "10.0.0.2"), "");
  const std::string paused = "too many wrong passwords came from 10.0.0.1: try again later";
  node_.world.RunFor(LoginPace::kPauseMax);
  ASSERT_EQ(outcome("its turn", "10.0.0.1"), wrong);
  EXPECT_EQ(outcome("another", "10.0.0.1"), paused);
  EXPECT_EQ(outcome("secret", "10.0.0.1"), paused) << "the guesser does not learn that it is right";
  EXPECT_EQ(outcome("another", "10.0.0.2"), wrong) << "another address";
  EXPECT_EQ(outcome("old", "10.0.0.1"), wrong) << "it was looked at before";
}

TEST_F(Passwords, AProgramThatHasLoggedInGoesOnBesideAGuesser) {
  ASSERT_EQ(LogIn("tholos", "secret"), absl::StatusCode::kOk);
  for (int i = 0; i < 30; ++i) (void)LogIn("other", "guess " + std::to_string(i));
  const base::MonotonicTime start = node_.world.clock().Now();
  EXPECT_EQ(LogIn("tholos", "another"), absl::StatusCode::kUnauthenticated);
  const base::MonotonicTime refused = node_.world.clock().Now();
  EXPECT_GE(refused - start, absl::Milliseconds(100));
  EXPECT_EQ(LogIn("tholos", "secret"), absl::StatusCode::kOk);
  EXPECT_LT(node_.world.clock().Now() - refused, absl::Milliseconds(1));
}

TEST_F(Passwords, AProgramWithAnOldPasswordKeepsNobodyOut) {
  for (int i = 0; i < 200; ++i)
    EXPECT_EQ(LogIn("tholos", "old"), absl::StatusCode::kUnauthenticated);
  const base::MonotonicTime start = node_.world.clock().Now();
  EXPECT_EQ(LogIn("tholos", "secret"), absl::StatusCode::kOk);
  EXPECT_LT(node_.world.clock().Now() - start, absl::Milliseconds(50));
}

TEST_F(Passwords, ACertificateIsARoleThatMayLogIn) {
  node_.Run("CREATE ROLE web WITH LOGIN = true");
  node_.Run("CREATE ROLE group");
  const auto enter = [&](const char* name) {
    return node_.world.Run(authenticator_.AuthenticateCertificate(name, "10.0.0.1"));
  };
  EXPECT_EQ(enter("web")->role, "web");
  EXPECT_TRUE(absl::IsUnauthenticated(enter("group").status()));
  EXPECT_TRUE(absl::IsUnauthenticated(enter("nobody").status()));
  EXPECT_EQ(LogIn("web", ""), absl::StatusCode::kUnauthenticated) << "it has no password";
  EXPECT_EQ(LogIn("web", "x"), absl::StatusCode::kUnauthenticated);
}

}  // namespace
}  // namespace tholos::cql::auth
