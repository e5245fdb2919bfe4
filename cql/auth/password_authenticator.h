// Names and passwords, checked against this node's book of roles (roles.h).
//
// The client's token is SASL PLAIN: <role to act as> 0x00 <role> 0x00 <password>. Passwords are
// checked on a background loop (password_hash.h); that a password was right for a stored hash is
// remembered in memory as a keyed digest, so clients that reconnect in numbers cost no further hash. Wrong
// passwords slow down those who try them (login_pace.h). Only an address that has logged in with a password skips that pause with it,
// or a guesser would learn from the memory what it may not learn from a hash.
#pragma once

#include <atomic>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/random.h"
#include "cql/audit.h"
#include "cql/auth/authenticator.h"
#include "cql/auth/login_pace.h"
#include "cql/auth/roles.h"

namespace tholos::cql::auth {

class PasswordAuthenticator final : public Authenticator {
 public:
  // All outlive the authenticator.
  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    base::Random& random;
    Roles& roles;
    AuditLog* audit = nullptr;  // null: none
  };
  explicit PasswordAuthenticator(Deps deps);

  std::string_view class_name() const override {
    return "org.apache.cassandra.auth.PasswordAuthenticator";
  }
  base::Task<absl::StatusOr<Identity>> Authenticate(std::string token,
                                                    std::string address) override;
  base::Task<absl::StatusOr<Identity>> AuthenticateCertificate(std::string name,
                                                               std::string address) override;

 private:
  struct Credentials {
    std::string role;
    std::string password;
  };
  struct StoredLogin {
    std::string hash;     // empty: the role has no password
    int64_t granted = 0;  // Identity::login_granted
    friend bool operator==(const StoredLogin&, const StoredLogin&) = default;
  };
  static absl::StatusOr<Credentials> ParsePlain(std::string_view token);
  // Nothing: there is no such role, or it may not log in.
  std::optional<StoredLogin> Find(const std::string& role);
  // During an upgrade, another node may just have changed the role. Returns whether it differs from `tried` by now.
  base::Task<bool> AwaitChange(const std::string& role, std::optional<StoredLogin> tried);
  base::Task<absl::StatusOr<Identity>> CheckPassword(const Credentials& credentials,
                                                     const std::string& address);
  // A verdict is about a password and a stored hash. kYours means that whoever asks finds it out
  // and tells Learn; until then the others hear kPending. kRightElsewhere: this address has not logged in with it.
  enum class Verdict : uint8_t { kRight, kRightElsewhere, kWrong, kPending, kYours };
  Verdict Look(const std::string& stored, const std::string& digest, const std::string& address);
  void Learn(const std::string& stored, const std::string& digest, const std::string& address,
             const absl::StatusOr<bool>& matches);
  base::Task<absl::Status> AwaitTurn(const std::string& role, const std::string& address);
  base::Task<absl::StatusOr<bool>> Hash(const Credentials& credentials, const std::string& address,
                                        const std::string& stored);
  void Audit(const std::string& role, const std::string& address, std::string_view how,
             const absl::Status& outcome);
  base::Task<absl::StatusOr<bool>> Matches(const Credentials& credentials,
                                           const std::string& address, std::string stored);

  const Deps deps_;
  const std::string digest_key_;  // of this process
  LoginPace pace_;
  std::atomic<int> hashing_ = 0;
  absl::Mutex mutex_;
  absl::flat_hash_map<std::string, std::string> right_ ABSL_GUARDED_BY(mutex_);  // hash -> digest
  absl::flat_hash_set<std::string> logged_in_ ABSL_GUARDED_BY(mutex_);           // hash and address
  absl::flat_hash_set<std::string> wrong_ ABSL_GUARDED_BY(mutex_);    // hash and digest, as
  absl::flat_hash_set<std::string> pending_ ABSL_GUARDED_BY(mutex_);  // here
  absl::flat_hash_map<std::string, base::MonotonicTime> told_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::cql::auth
