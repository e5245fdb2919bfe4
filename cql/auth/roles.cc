#include "cql/auth/roles.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/errors.h"
#include "base/secure_random.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/anonymous_role.h"
#include "cql/auth/password_hash.h"

namespace tholos::cql::auth {
namespace {

constexpr absl::Duration kFresh = absl::Seconds(1);
constexpr absl::Duration kUsable = absl::Seconds(2);
constexpr absl::Duration kReadMax = absl::Seconds(5);
constexpr size_t kKnownMax = 10'000;  // roles of a shard
constexpr size_t kSaltBytes = 16;
constexpr int kHashingMax = 4;  // passwords that are being changed

bool IsSameLogin(const Identity& who, const Rights& rights) {
  return !who.login_granted || (rights.can_login && rights.login_granted == who.login_granted);
}

}  // namespace

bool Rights::Allows(const Need& need) const {
  if (is_superuser) return true;
  return std::ranges::any_of(need.granted_on, [&](const std::string& resource) {
    const auto found = permissions.find(resource);
    return found != permissions.end() && found->second.Has(need.permission);
  });
}

Roles::Roles(Deps deps)
    : deps_(std::move(deps)),
      store_(deps_.queries),
      shards_(static_cast<size_t>(deps_.executor.shard_count())) {}

// ---- the decision ----

absl::Status Roles::Decide(const Identity& who, const Rights& rights, const Needs& needs) const {
  if (!rights.datacenters.empty()) {
    const ring::ClusterState::Ptr state = deps_.state.Get();
    const ring::NodeInfo* node = state->Find(deps_.local_node);
    const std::string here = node == nullptr ? "" : node->datacenter;
    if (std::ranges::find(rights.datacenters, here) == rights.datacenters.end()) {
      return Unauthorized(base::StrCat("You do not have access to this datacenter (", here, ")"));
    }
  }
  if (needs.changes_status && rights.roles.contains(needs.role)) {
    return Unauthorized(
        "You aren't allowed to alter your own superuser status or that of a role granted to you");
  }
  if (rights.is_superuser) return absl::OkStatus();
  if (!needs.superusers_only.empty()) return Unauthorized(needs.superusers_only);
  if (needs.only_password && needs.role == who.role) return absl::OkStatus();
  for (const Need& need : needs.all) {
    if (rights.Allows(need)) continue;
    return Unauthorized(base::StrCat("User ", who.role, " has no ", PermissionName(need.permission),
                                     " permission on ", need.resource, " or any of its parents"));
  }
  if (!rights.exists) return Unauthorized("You have not logged in");
  return absl::OkStatus();
}

base::Task<absl::Status> Roles::Check(const Identity& who, const Needs& needs,
                                      base::Deadline deadline) {
  using Answer = base::Task<absl::Status>;
  if (who.is_node || (!deps_.enforced && !who.login_granted))
    return Answer::Ready(absl::OkStatus());
  if (who.role.empty()) return Answer::Ready(Unauthorized("You have not logged in"));
  // Another role's status has to be read as well.
  if (needs.role.empty()) {
    if (const Rights::Ptr rights = Remembered(who.role);
        rights != nullptr && IsSameLogin(who, *rights)) {
      return Answer::Ready(deps_.enforced ? Decide(who, *rights, needs) : absl::OkStatus());
    }
  }
  return CheckAfterReading(who, needs, deadline);
}

base::Task<absl::Status> Roles::CheckAfterReading(const Identity& who, const Needs& needs,
                                                  base::Deadline deadline) {
  absl::StatusOr<Rights::Ptr> read = co_await RightsOfLogin(who, deadline);
  // While the roles cannot be read, the login is the newest that is known.
  if (!deps_.enforced && !IsLoginEnded(read.status())) {
    if (!read.ok()) AssumeLogin(who);
    co_return absl::OkStatus();
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const Rights::Ptr rights, std::move(read));
  THOLOS_CO_RETURN_IF_ERROR(Decide(who, *rights, needs));
  if (needs.role.empty() || needs.role == who.role || rights->is_superuser) {
    co_return absl::OkStatus();
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const Rights::Ptr other, co_await RightsOf(needs.role, deadline));
  if (!other->is_superuser) co_return absl::OkStatus();
  co_return Unauthorized("Only superusers can alter, drop or grant a role with superuser status");
}

base::Task<absl::Status> Roles::CheckLogin(Identity who, base::Deadline deadline) {
  if (who.is_node) co_return absl::OkStatus();
  // An outdated replica can still have the row of a role that was dropped.
  if (who.role != Identity::kAnonymous || !IsAnonymousDropped(deps_.state.Get()->schema())) {
    THOLOS_CO_ASSIGN_OR_RETURN(const Rights::Ptr rights, co_await RightsOf(who.role, deadline));
    if (rights->exists) co_return deps_.enforced ? Decide(who, *rights, {}) : absl::OkStatus();
  }
  co_return Unauthorized("You have not logged in");
}

base::Task<absl::StatusOr<Rights::Ptr>> Roles::RightsOfLogin(const Identity& who,
                                                             base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(Rights::Ptr rights, co_await RightsOf(who.role, deadline));
  if (IsSameLogin(who, *rights)) co_return rights;
  // What is remembered may be older than the login. If the read fails, it stays in force.
  if (rights->login_granted < who.login_granted)
    rights = (co_await ReadRights(who.role, deadline)).value_or(rights);
  if (rights->can_login && rights->login_granted <= who.login_granted) co_return rights;
  std::string_view why = " was dropped or locked out since this login. Log in again";
  if (!rights->can_login) why = rights->exists ? " may no longer log in" : " was dropped";
  co_return LoginEnded(base::StrCat("The role ", who.role, why));
}

base::Task<absl::StatusOr<bool>> Roles::SeesAll(Identity who, base::Deadline deadline) {
  if (!deps_.enforced || who.is_node) co_return true;
  THOLOS_CO_ASSIGN_OR_RETURN(const Rights::Ptr rights, co_await RightsOf(who.role, deadline));
  co_return rights->Allows(Need(Permission::kDescribe, Resource::AllRoles()));
}

// ---- what is known ----

Rights::Ptr Roles::Remembered(const std::string& role) {
  const int shard = deps_.executor.current_shard();
  THOLOS_CHECK(shard >= 0) << "roles were asked for on no shard";
  const auto found = shards_[shard].find(role);
  if (found == shards_[shard].end() || found->second.rights == nullptr) return nullptr;
  const Known& known = found->second;
  if (known.changes != changes_.load(std::memory_order_acquire)) return nullptr;
  const absl::Duration age = deps_.clock.Now() - known.read;
  const bool usable = age < kFresh || (known.reading != nullptr && age < kUsable);
  return usable ? known.rights : nullptr;
}

const Rights* Roles::LastKnown(const std::string& role) const {
  const Shard& shard = shards_[deps_.executor.current_shard()];
  const auto found = shard.find(role);
  return found == shard.end() ? nullptr : found->second.rights.get();
}

void Roles::AssumeLogin(const Identity& who) {
  Known& known = shards_[deps_.executor.current_shard()][who.role];
  if (known.rights != nullptr) return;
  known.rights = std::make_shared<const Rights>(
      Rights{.exists = true, .can_login = true, .login_granted = who.login_granted.value_or(0)});
  known.read = deps_.clock.Now();
  known.changes = changes_.load(std::memory_order_acquire);
}

base::Task<absl::StatusOr<Rights::Ptr>> Roles::RightsOf(std::string role, base::Deadline deadline) {
  Shard& shard = shards_[deps_.executor.current_shard()];
  while (true) {
    if (Rights::Ptr rights = Remembered(role)) co_return rights;
    const auto found = shard.find(role);
    if (found == shard.end() || found->second.reading == nullptr) break;
    const std::shared_ptr<base::Event> reading = found->second.reading;
    if (!co_await reading->WaitUntil(deadline)) {
      co_return base::Overloaded("the permissions of the role could not be read in time");
    }
  }
  if (shard.size() >= kKnownMax) {
    absl::erase_if(shard, [](const auto& entry) { return entry.second.reading == nullptr; });
  }
  const auto done = std::make_shared<base::Event>();
  shard[role].reading = done;
  const uint64_t changes = changes_.load(std::memory_order_acquire);
  // Without permissions, the read ends while the last result is usable, so that it holds up only its own request.
  auto rights =
      co_await ReadRights(role, deps_.clock.Now() + (deps_.enforced ? kReadMax : kUsable - kFresh));
  Known& known = shard[role];
  known.reading = nullptr;
  if (rights.ok()) known.rights = *rights;
  if (known.rights != nullptr) {
    known.read = deps_.clock.Now();
    known.changes = changes;
    rights = known.rights;
  }
  done->Set();
  co_return rights;
}

base::Task<absl::StatusOr<Rights::Ptr>> Roles::ReadRights(std::string role,
                                                          base::Deadline deadline) {
  // A role that has filled its queues must still learn that it was dropped.
  const base::OwnerScope scope(base::WorkOwner::Logins());
  ServiceLevelStore levels(local_store_, deps_.state.Get()->schema(), deadline);
  auto rights = std::make_shared<Rights>();
  std::vector<std::string> left = {role};
  while (!left.empty()) {
    const std::string name = std::move(left.back());
    left.pop_back();
    if (!rights->roles.insert(name).second) continue;
    THOLOS_CO_ASSIGN_OR_RETURN(std::optional<StoredRole> found,
                               co_await local_store_.Find(name, deadline));
    if (!found) continue;
    rights->is_superuser |= found->is_superuser;
    if (name == role) {
      rights->exists = true;
      rights->can_login = found->can_login;
      rights->login_granted = found->login_granted;
      rights->datacenters = found->datacenters;
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const ServiceLevel level, co_await levels.LevelOf(name));
    rights->level.Merge(level);
    left.insert(left.end(), found->member_of.begin(), found->member_of.end());
    THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<StoredPermissions> granted,
                               co_await local_store_.Permissions(name, deadline));
    for (const StoredPermissions& each : granted) {
      PermissionSet& all = rights->permissions[each.resource];
      all = all | each.permissions;
    }
  }
  co_return Rights::Ptr(std::move(rights));
}

// ---- changes ----

base::Task<absl::Status> Roles::Made(Identity who, std::vector<Resource> made,
                                     base::Deadline deadline) {
  if (!deps_.enforced || who.is_node) co_return absl::OkStatus();
  const absl::Status granted = co_await store_.SetPermissions(std::move(who.role), std::move(made),
                                                              PermissionSet::All(), true, deadline);
  Forget();
  co_return granted;
}

base::Task<absl::Status> Roles::Dropped(std::vector<Resource> dropped, base::Deadline deadline) {
  for (const Resource& resource : dropped) {
    THOLOS_CO_RETURN_IF_ERROR(co_await store_.RevokeAllOn(resource, deadline));
  }
  Forget();
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<std::string>> Roles::Hash(std::string password) {
  // Everybody may change his own, and each hash takes as long as thousands of reads.
  if (hashing_.fetch_add(1, std::memory_order_relaxed) >= kHashingMax) {
    hashing_.fetch_sub(1, std::memory_order_relaxed);
    co_return base::Overloaded("too many passwords are changed at once");
  }
  const std::string salt = base::SecureBytes(deps_.random, kSaltBytes);
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(deps_.executor.background());
  std::string hash = HashPassword(password, salt);
  hashing_.fetch_sub(1, std::memory_order_relaxed);
  co_await base::SwitchTo(home);
  co_return hash;
}

}  // namespace tholos::cql::auth
