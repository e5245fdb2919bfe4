// Names and passwords, kept in the table system_auth.roles (role_store.h).
//
// A role is read at LOCAL_ONE first; one that is not there, or whose
// password does not match, is read again at LOCAL_QUORUM and QUORUM before it is refused, so that a replica that
// missed a change locks nobody out.
//
// The client's token is SASL PLAIN: <role to act as> 0x00 <role> 0x00 <password>. Passwords are
// checked on a background loop (password_hash.h); that a password was right for a stored hash is
// remembered in memory as a keyed digest, so clients that reconnect in numbers cost a read each. Wrong
// passwords slow down those who try them (login_pace.h).
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/random.h"
#include "cql/audit.h"
#include "cql/auth/authenticator.h"
#include "cql/auth/login_pace.h"
#include "cql/auth/role_store.h"
#include "cql/query_processor.h"

namespace tholos::cql::auth {

class PasswordAuthenticator final : public Authenticator {
 public:
  // All outlive the authenticator.
  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    base::Random& random;
    base::Log& log;
    QueryProcessor& queries;
    AuditLog* audit = nullptr;  // null: none
  };
  explicit PasswordAuthenticator(Deps deps);

  // On a shard, before clients come: makes keyspace and tables if they are missing, and a superuser if
  // there is none that may log in. An empty `password`: one is made up and shown in the
  // log, once. Waits for other nodes as long as they are needed and `deadline` allows.
  base::Task<absl::Status> Bootstrap(std::string superuser, std::string password,
                                     base::Deadline deadline);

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
    std::string hash;
    int64_t granted = 0;  // Identity::login_granted
  };
  struct FirstSuperuser {
    std::string role;
    std::string password;
    std::string hash;  // once it was needed
    bool made_up = false;
  };
  base::Task<absl::Status> TryBootstrap(FirstSuperuser& first, base::Deadline deadline);
  static absl::StatusOr<Credentials> ParsePlain(std::string_view token);
  base::Task<absl::StatusOr<bool>> HasSuperuser(base::Deadline deadline);
  // Nothing: there is no such role, or it may not log in. Its hash is empty if it has no password.
  base::Task<absl::StatusOr<std::optional<StoredLogin>>> ReadHash(
      std::string role, coordinator::ConsistencyLevel level);
  base::Task<void> Announce(const FirstSuperuser* first);
  base::Task<absl::StatusOr<Identity>> CheckPassword(const Credentials& credentials,
                                                     const std::string& address);
  // A verdict is about a password and a stored hash. kYours means that whoever asks finds it out
  // and tells Learn; until then the others hear kPending.
  enum class Verdict : uint8_t { kRight, kWrong, kPending, kYours };
  Verdict Look(const std::string& stored, const std::string& digest);
  void Learn(const std::string& stored, const std::string& digest,
             const absl::StatusOr<bool>& matches);
  base::Task<absl::StatusOr<bool>> Hash(const Credentials& credentials, const std::string& address,
                                        const std::string& stored);
  void Audit(const std::string& role, const std::string& address, std::string_view how,
             const absl::Status& outcome);
  base::Task<absl::StatusOr<bool>> Matches(const Credentials& credentials,
                                           const std::string& address, std::string stored);

  const Deps deps_;
  RoleStore store_;
  const std::string digest_key_;  // of this process
  LoginPace pace_;
  std::atomic<int> hashing_ = 0;
  absl::Mutex mutex_;
  absl::flat_hash_map<std::string, std::string> right_ ABSL_GUARDED_BY(mutex_);  // hash -> digest
  absl::flat_hash_set<std::string> wrong_ ABSL_GUARDED_BY(mutex_);    // hash and digest, as
  absl::flat_hash_set<std::string> pending_ ABSL_GUARDED_BY(mutex_);  // here
  absl::flat_hash_map<std::string, base::MonotonicTime> told_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::cql::auth
