#include "cql/auth/password_authenticator.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/errors.h"
#include "base/secure_random.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/password_hash.h"
#include "cql/rows.h"

namespace tholos::cql::auth {
namespace {

using coordinator::ConsistencyLevel;

constexpr absl::Duration kReadTimeout = absl::Seconds(5);
constexpr absl::Duration kRetry = absl::Milliseconds(500);
constexpr size_t kKnownMax = 10'000;
constexpr size_t kSaltBytes = 16;
constexpr size_t kGeneratedBytes = 15;
constexpr int kHashingMax = 50;  // passwords that wait to be hashed: two seconds' worth
constexpr absl::Duration kLook = absl::Milliseconds(20);
constexpr absl::Duration kToldAgain = absl::Minutes(10);

BoundValue BoundBytes(std::string bytes) {
  BoundValue value;
  value.value = std::move(bytes);
  return value;
}

std::string NobodysHash() {
  return base::StrCat("scrypt$14$8$1$", std::string(2 * kSaltBytes, '0'), "$",
                      std::string(64, '0'));
}

// Who it was is not said: neither whether the role exists.
absl::Status Refused() {
  return absl::UnauthenticatedError("Provided username and/or password are incorrect");
}

}  // namespace

PasswordAuthenticator::PasswordAuthenticator(Deps deps)
    : deps_(deps), store_(deps.queries), digest_key_(base::SecureBytes(deps.random, 32)) {}

absl::StatusOr<PasswordAuthenticator::Credentials> PasswordAuthenticator::ParsePlain(
    std::string_view token) {
  const size_t first = token.find('\0');
  const size_t second = first == std::string_view::npos ? first : token.find('\0', first + 1);
  if (second == std::string_view::npos) {
    return absl::UnauthenticatedError(
        "the answer to AUTHENTICATE is not in the form of SASL PLAIN");
  }
  Credentials credentials;
  credentials.role = token.substr(first + 1, second - first - 1);
  credentials.password = token.substr(second + 1);
  if (credentials.role.empty())
    return absl::UnauthenticatedError("Authentication ID must not be null");
  if (credentials.password.empty()) return absl::UnauthenticatedError("Password must not be null");
  return credentials;
}

base::Task<absl::StatusOr<bool>> PasswordAuthenticator::HasSuperuser(base::Deadline deadline) {
  const auto is_superuser = [](const StoredRole& role) {
    return role.is_superuser && role.can_login;
  };
  // A restart needs neither another datacenter nor the metadata log.
  RoleStore local(deps_.queries, ConsistencyLevel::kLocalQuorum);
  if (const auto known = co_await local.All(std::min(deadline, deps_.clock.Now() + kReadTimeout));
      known.ok() && std::ranges::any_of(*known, is_superuser))
    co_return true;
  THOLOS_CO_RETURN_IF_ERROR(co_await store_.MakeTables(deadline));
  THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<StoredRole> roles, co_await store_.All(deadline));
  co_return std::ranges::any_of(roles, is_superuser);
}

base::Task<absl::Status> PasswordAuthenticator::Bootstrap(std::string superuser,
                                                          std::string password,
                                                          base::Deadline deadline) {
  FirstSuperuser first{.role = std::move(superuser), .password = std::move(password)};
  // Nodes that start together come and go in each other's eyes for a moment.
  while (true) {
    const absl::Status done = co_await TryBootstrap(first, deadline);
    if (done.ok() || deps_.clock.Now() + kRetry > deadline) co_return done;
    co_await base::SleepFor(kRetry);
  }
}

base::Task<absl::Status> PasswordAuthenticator::TryBootstrap(FirstSuperuser& first,
                                                             base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(const bool has_superuser, co_await HasSuperuser(deadline));
  if (has_superuser) {
    // A try that seemed to have failed may have made it.
    if (!first.hash.empty()) co_await Announce(&first);
    co_return absl::OkStatus();
  }
  if (first.hash.empty()) {
    first.made_up = first.password.empty();
    if (first.made_up) {
      first.password = base::ToStd(absl::WebSafeBase64Escape(
          base::ToAbsl(base::SecureBytes(deps_.random, kGeneratedBytes))));
    }
    const std::string salt = base::SecureBytes(deps_.random, kSaltBytes);
    base::Loop& home = base::Loop::Current();
    co_await base::SwitchTo(deps_.executor.background());
    first.hash = HashPassword(first.password, salt);
    co_await base::SwitchTo(home);
  }
  QueryOptions options;
  options.who = Identity::Node();
  options.values.push_back(BoundBytes(first.role));
  options.values.push_back(BoundBytes(first.hash));
  // The reads below can miss a write that has no quorum.
  absl::Status written;
  for (const ConsistencyLevel level : {ConsistencyLevel::kQuorum, ConsistencyLevel::kOne}) {
    options.consistency = level;
    options.deadline = std::min(deadline, base::Deadline(deps_.clock.Now() + kReadTimeout));
    // At the beginning of time: whatever was set by anybody wins.
    written = (co_await deps_.queries.Execute(
                   "INSERT INTO system_auth.roles (role, can_login, is_superuser, salted_hash) "
                   "VALUES (?, true, true, ?) USING TIMESTAMP 1",
                   options))
                  .status();
    if (written.ok()) break;
  }
  THOLOS_CO_RETURN_IF_ERROR(written);
  THOLOS_CO_ASSIGN_OR_RETURN(const auto made, co_await store_.Find(first.role, deadline));
  if (!made || !made->is_superuser) {
    deps_.log.Warning("auth", base::StrCat("no role is a superuser, and \"", first.role,
                                           "\" was altered or dropped: the setting `superuser` can "
                                           "name another, which is made at the next start"));
    if (options.consistency == ConsistencyLevel::kQuorum) co_return absl::OkStatus();
  }
  co_await Announce(&first);
  co_return absl::OkStatus();
}

base::Task<void> PasswordAuthenticator::Announce(const FirstSuperuser* first) {
  const std::string role = base::StrCat("the first superuser is \"", first->role, "\"");
  if (!first->made_up) co_return deps_.log.Info("auth", role);
  // Of nodes that start together, the one with the greatest hash wins. In doubt, the password is shown.
  const auto stored = co_await ReadHash(first->role, ConsistencyLevel::kQuorum);
  const bool has_lost = stored.ok() && stored->value_or(StoredLogin()).hash > first->hash;
  deps_.log.Info("auth", has_lost ? role + ", whose password is in the log of another node"
                                  : role + ", its password (shown this once) " + first->password);
}

base::Task<absl::StatusOr<std::optional<PasswordAuthenticator::StoredLogin>>>
PasswordAuthenticator::ReadHash(std::string role, ConsistencyLevel level) {
  QueryOptions options;
  options.who = Identity::Node();
  options.consistency = level;
  options.deadline = deps_.clock.Now() + kReadTimeout;
  options.values.push_back(BoundBytes(std::move(role)));
  auto result = co_await deps_.queries.Execute(
      "SELECT salted_hash, can_login, writetime(can_login) FROM system_auth.roles WHERE role = ?",
      std::move(options));
  if (!result.ok()) co_return result.status();
  for (const auto& row : DecodeRows(std::get<RowsResult>(result->result))) {
    if (row[1].has_value() && *row[1] == std::string_view("\x01"))
      co_return StoredLogin{row[0].value_or(""), data::DecodeBigint(*row[2])};
  }
  co_return std::nullopt;
}

PasswordAuthenticator::Verdict PasswordAuthenticator::Look(const std::string& stored,
                                                           const std::string& digest) {
  const std::string both = stored + digest;
  absl::MutexLock lock(&mutex_);
  if (const auto known = right_.find(stored); known != right_.end() && known->second == digest)
    return Verdict::kRight;
  if (wrong_.contains(both)) return Verdict::kWrong;
  return pending_.insert(both).second ? Verdict::kYours : Verdict::kPending;
}

void PasswordAuthenticator::Learn(const std::string& stored, const std::string& digest,
                                  const absl::StatusOr<bool>& matches) {
  absl::MutexLock lock(&mutex_);
  pending_.erase(stored + digest);
  if (!matches.ok()) return;
  if (*matches) {
    if (right_.size() >= kKnownMax) right_.clear();
    right_[stored] = digest;
  } else {
    if (wrong_.size() >= kKnownMax) wrong_.clear();
    wrong_.insert(stored + digest);
  }
}

// Many that come at once with the same password wait for one hash, not each for his own.
base::Task<absl::StatusOr<bool>> PasswordAuthenticator::Matches(const Credentials& credentials,
                                                                const std::string& address,
                                                                std::string stored) {
  const std::string digest = PasswordDigest(digest_key_, credentials.password);
  while (true) {
    switch (Look(stored, digest)) {
      case Verdict::kRight:
        co_return true;
      case Verdict::kWrong:
        co_return false;
      case Verdict::kPending:
        co_await base::SleepFor(kLook);
        continue;
      case Verdict::kYours:
        break;
    }
    break;
  }
  absl::StatusOr<bool> matches = co_await Hash(credentials, address, stored);
  Learn(stored, digest, matches);
  co_return matches;
}

base::Task<absl::StatusOr<bool>> PasswordAuthenticator::Hash(const Credentials& credentials,
                                                             const std::string& address,
                                                             const std::string& stored) {
  const auto wait = pace_.Try(credentials.role, address, deps_.clock.Now());
  if (!wait.has_value()) {
    co_return absl::UnauthenticatedError(
        base::StrCat("too many wrong passwords came from ", address, ": try again later"));
  }
  if (*wait > absl::ZeroDuration()) co_await base::SleepFor(*wait);
  if (hashing_.fetch_add(1, std::memory_order_relaxed) >= kHashingMax) {
    hashing_.fetch_sub(1, std::memory_order_relaxed);
    co_return base::Overloaded("too many clients log in at once");
  }
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(deps_.executor.background());
  const absl::StatusOr<bool> matches = VerifyPassword(credentials.password, stored);
  hashing_.fetch_sub(1, std::memory_order_relaxed);
  co_await base::SwitchTo(home);
  if (matches.ok() && !*matches) pace_.Failed(credentials.role, address, deps_.clock.Now());
  co_return matches;
}

base::Task<absl::StatusOr<Identity>> PasswordAuthenticator::CheckPassword(
    const Credentials& credentials, const std::string& address) {
  std::string tried;
  for (const ConsistencyLevel level :
       {ConsistencyLevel::kLocalOne, ConsistencyLevel::kLocalQuorum, ConsistencyLevel::kQuorum}) {
    const auto read = co_await ReadHash(credentials.role, level);
    if (!read.ok()) {
      // What one replica says is enough to refuse if no more can be asked.
      if (level != ConsistencyLevel::kLocalOne) continue;
      co_return read.status();
    }
    const auto [stored, granted] = read->value_or(StoredLogin());
    if (stored == tried && level != ConsistencyLevel::kLocalOne) continue;
    tried = stored;
    // A role that is not there takes as long as one that is.
    const auto matches =
        co_await Matches(credentials, address, stored.empty() ? NobodysHash() : stored);
    if (!matches.ok()) co_return matches.status();
    if (*matches && !stored.empty())
      co_return Identity{.role = credentials.role, .login_granted = granted};
  }
  co_return Refused();
}

// A call of gRPC's that is no session logs in each time: of those that succeed some are enough.
void PasswordAuthenticator::Audit(const std::string& role, const std::string& address,
                                  std::string_view how, const absl::Status& outcome) {
  if (deps_.audit == nullptr) return;
  if (outcome.ok()) {
    const base::MonotonicTime now = deps_.clock.Now();
    absl::MutexLock lock(&mutex_);
    if (told_.size() >= kKnownMax) told_.clear();
    const auto [told, is_new] = told_.try_emplace(base::StrCat(role, "\n", address), now);
    if (!is_new && now - told->second < kToldAgain) return;
    told->second = now;
  }
  deps_.audit->Record({"login", role, address, std::string(how), outcome});
}

base::Task<absl::StatusOr<Identity>> PasswordAuthenticator::Authenticate(std::string token,
                                                                         std::string address) {
  const auto credentials = ParsePlain(token);
  if (!credentials.ok()) co_return credentials.status();
  absl::StatusOr<Identity> who = co_await CheckPassword(*credentials, address);
  Audit(credentials->role, address, "password", who.status());
  co_return who;
}

base::Task<absl::StatusOr<Identity>> PasswordAuthenticator::AuthenticateCertificate(
    std::string name, std::string address) {
  auto read = co_await ReadHash(name, ConsistencyLevel::kLocalOne);
  // A replica that missed the role locks nobody out.
  if (read.ok() && !read->has_value()) {
    read = co_await ReadHash(name, ConsistencyLevel::kLocalQuorum);
    if (!read.ok() || !read->has_value()) read = co_await ReadHash(name, ConsistencyLevel::kQuorum);
  }
  absl::Status outcome = read.status();
  if (read.ok() && !read->has_value()) {
    outcome = absl::UnauthenticatedError(base::StrCat("\"", name, "\" is no role that may log in"));
  }
  Audit(name, address, "certificate or token", outcome);
  if (!outcome.ok()) co_return outcome;
  co_return Identity{.role = std::move(name), .login_granted = (*read)->granted};
}

}  // namespace tholos::cql::auth
