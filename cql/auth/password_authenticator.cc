#include "cql/auth/password_authenticator.h"

#include <algorithm>
#include <utility>

#include "base/errors.h"
#include "base/secure_random.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/password_hash.h"

namespace tholos::cql::auth {
namespace {

constexpr absl::Duration kChangeWait = absl::Seconds(3);
constexpr size_t kKnownMax = 10'000;
constexpr size_t kSaltBytes = 16;
constexpr int kHashingMax = 50;  // passwords that wait to be hashed: two seconds' worth
constexpr absl::Duration kLook = absl::Milliseconds(20);
constexpr absl::Duration kToldAgain = absl::Minutes(10);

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
    : deps_(deps), digest_key_(base::SecureBytes(deps.random, 32)) {}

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

std::optional<PasswordAuthenticator::StoredLogin> PasswordAuthenticator::Find(
    const std::string& role) {
  const RoleBook::Ptr book = deps_.roles.book();
  const cluster::Role* const found = book == nullptr ? nullptr : book->roles.Find(role);
  if (found == nullptr || !found->can_login.value) return std::nullopt;
  return StoredLogin{found->salted_hash.value, found->login_granted};
}

base::Task<bool> PasswordAuthenticator::AwaitChange(const std::string& role,
                                                    std::optional<StoredLogin> tried) {
  co_await deps_.roles.AwaitNextRead(deps_.clock.Now() + kChangeWait);
  co_return Find(role) != tried;
}

PasswordAuthenticator::Verdict PasswordAuthenticator::Look(const std::string& stored,
                                                           const std::string& digest,
                                                           const std::string& address) {
  absl::MutexLock lock(&mutex_);
  if (const auto known = right_.find(stored); known != right_.end() && known->second == digest)
    return logged_in_.contains(stored + " " + address) ? Verdict::kRight : Verdict::kRightElsewhere;
  const std::string both = stored + digest;
  if (wrong_.contains(both)) return Verdict::kWrong;
  return pending_.insert(both).second ? Verdict::kYours : Verdict::kPending;
}

void PasswordAuthenticator::Learn(const std::string& stored, const std::string& digest,
                                  const std::string& address, const absl::StatusOr<bool>& matches) {
  absl::MutexLock lock(&mutex_);
  pending_.erase(stored + digest);
  if (!matches.ok()) return;
  if (*matches) {
    if (right_.size() >= kKnownMax) right_.clear();
    if (logged_in_.size() >= 10 * kKnownMax) logged_in_.clear();
    right_[stored] = digest;
    logged_in_.insert(stored + " " + address);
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
  Verdict verdict = Look(stored, digest, address);
  for (; verdict == Verdict::kPending; verdict = Look(stored, digest, address))
    co_await base::SleepFor(kLook);
  if (verdict == Verdict::kRight || verdict == Verdict::kWrong)
    co_return verdict == Verdict::kRight;
  absl::StatusOr<bool> matches = true;
  if (const absl::Status turn = co_await AwaitTurn(credentials.role, address); !turn.ok()) {
    matches = turn;
  } else if (verdict == Verdict::kYours) {
    matches = co_await Hash(credentials, address, stored);
  }
  Learn(stored, digest, address, matches);
  // The refusal takes as long for the right password as for a wrong one.
  if (absl::IsUnauthenticated(matches.status())) co_await base::SleepFor(LoginPace::kWaitMax);
  co_return matches;
}

base::Task<absl::Status> PasswordAuthenticator::AwaitTurn(const std::string& role,
                                                          const std::string& address) {
  const auto wait = pace_.Try(role, address, deps_.clock.Now());
  if (!wait.has_value()) {
    co_return absl::UnauthenticatedError(
        base::StrCat("too many wrong passwords came from ", address, ": try again later"));
  }
  if (*wait > absl::ZeroDuration()) co_await base::SleepFor(*wait);
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<bool>> PasswordAuthenticator::Hash(const Credentials& credentials,
                                                             const std::string& address,
                                                             const std::string& stored) {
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
  for (std::optional<StoredLogin> stored = Find(credentials.role);;
       stored = Find(credentials.role)) {
    const bool has_password = stored.has_value() && !stored->hash.empty();
    // A role that is not there takes as long as one that is.
    THOLOS_CO_ASSIGN_OR_RETURN(
        const bool matches,
        co_await Matches(credentials, address, has_password ? stored->hash : NobodysHash()));
    if (matches && has_password)
      co_return Identity{.role = credentials.role, .login_granted = stored->granted};
    if (!co_await AwaitChange(credentials.role, stored))
      co_return deps_.roles.book() == nullptr ? RolesNotReadYet() : Refused();
  }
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
  if (!Find(name).has_value()) co_await AwaitChange(name, std::nullopt);
  if (deps_.roles.book() == nullptr) co_return RolesNotReadYet();
  const std::optional<StoredLogin> stored = Find(name);
  const absl::Status outcome =
      stored.has_value()
          ? absl::OkStatus()
          : absl::UnauthenticatedError(base::StrCat("\"", name, "\" is no role that may log in"));
  Audit(name, address, "certificate or token", outcome);
  if (!stored.has_value()) co_return outcome;
  co_return Identity{.role = std::move(name), .login_granted = stored->granted};
}

}  // namespace tholos::cql::auth
