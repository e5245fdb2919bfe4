#include "cql/auth/roles.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/errors.h"
#include "base/secure_random.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/access.h"
#include "cql/auth/password_hash.h"
#include "cql/auth/role_tables.h"
#include "ring/features.h"

namespace tholos::cql::auth {
namespace {

constexpr absl::Duration kRolesPoll = absl::Milliseconds(20);
constexpr size_t kRightsMax = 10'000;  // roles of a shard
constexpr size_t kNewSaltBytes = 16;
constexpr int kNewHashesMax = 4;  // passwords that are being changed

}  // namespace

absl::Status RolesNotReadYet() {
  return base::Overloaded("this node has not been able to read the roles since it started");
}

Roles::Roles(Deps deps)
    : deps_(std::move(deps)), shards_(static_cast<size_t>(deps_.executor.shard_count())) {}

bool Roles::HasStoredTables() const { return HasRoleTables(deps_.state.Get()->schema()); }

// Without tables and without a book in the log there are no roles. That is not remembered, because the schema may change.
Roles::Shard& Roles::Here() {
  const int index = deps_.executor.current_shard();
  THOLOS_CHECK(index >= 0) << "roles were asked for on no shard";
  Shard& shard = shards_[static_cast<size_t>(index)];
  const uint64_t version = deps_.log.holder().version();
  if (version == shard.version) return shard;
  RoleBook::Ptr book = deps_.log.holder().Get();
  if (book != nullptr) shard.version = version;
  if (book == nullptr && !HasStoredTables()) book = RoleBook::Empty();
  if (book != shard.book) shard.rights.clear();
  shard.book = std::move(book);
  return shard;
}

const Rights* Roles::RightsOf(const std::string& role) {
  Shard& shard = Here();
  if (shard.book == nullptr) return nullptr;
  if (const auto known = shard.rights.find(role); known != shard.rights.end())
    return &known->second;
  if (shard.rights.size() >= kRightsMax) shard.rights.clear();
  return &(shard.rights[role] = Rights::Of(*shard.book, role));
}

absl::Status Roles::CheckDatacenter(const Rights& rights) const {
  if (rights.own == nullptr || rights.own->datacenters.empty()) return absl::OkStatus();
  const ring::ClusterState::Ptr state = deps_.state.Get();
  const ring::NodeInfo* node = state->Find(deps_.local_node);
  const std::string here = node == nullptr ? "" : node->datacenter;
  if (std::ranges::count(rights.own->datacenters, here) > 0) return absl::OkStatus();
  return Unauthorized(base::StrCat("You do not have access to this datacenter (", here, ")"));
}

absl::Status Roles::Check(const Identity& who, const Needs& needs) {
  if (who.is_node || (!deps_.enforced && !who.login_granted && !needs.existing_role))
    return absl::OkStatus();
  if (who.role.empty()) return Unauthorized("You have not logged in");
  const Rights* const rights = RightsOf(who.role);
  if (rights == nullptr) return RolesNotReadYet();
  THOLOS_RETURN_IF_ERROR(CheckLoginIsValid(who, *rights));
  if (needs.existing_role && rights->own == nullptr) return Unauthorized("You have not logged in");
  if (!deps_.enforced) return absl::OkStatus();
  THOLOS_RETURN_IF_ERROR(CheckDatacenter(*rights));
  return Decide(*shards_[static_cast<size_t>(deps_.executor.current_shard())].book, who, *rights,
                needs);
}

base::Task<absl::Status> Roles::AdmitAnonymous(base::Deadline deadline) {
  const Identity who = Identity::Role(Identity::kAnonymous);
  const Needs needs{.existing_role = true};
  if (const absl::Status known = Check(who, needs); !known.ok() || has_caught_up_) co_return known;
  if (!(co_await deps_.log.CatchUp(deadline)).ok())
    co_return absl::UnavailableError(
        "this node has not reached a majority of the metadata log since it started, so it cannot "
        "tell whether clients without a login are admitted. Log in, or try again later");
  has_caught_up_ = true;
  co_return Check(who, needs);
}

base::Task<absl::StatusOr<RoleBook::Ptr>> Roles::Newest() {
  if (RoleBook::Ptr known = book(); known != nullptr && (known->in_log || !HasStoredTables()))
    co_return known;
  const auto read = co_await ReadRoleTables(deps_.queries, deps_.state.Get()->schema_ptr(),
                                            coordinator::ConsistencyLevel::kQuorum);
  if (read.ok()) deps_.log.holder().SetFromTables(*read);
  // The tables may have been moved and dropped meanwhile.
  if (RoleBook::Ptr known = book(); known != nullptr && known->in_log) co_return known;
  co_return read;
}

// The read that is running may have begun earlier.
base::Task<void> Roles::AwaitNextRead(base::Deadline deadline) {
  const cluster::RoleBookHolder& holder = deps_.log.holder();
  for (const uint64_t wanted = holder.version() + 2;
       holder.version() < wanted && deps_.clock.Now() < deadline;) {
    if (const RoleBook::Ptr known = book();
        known != nullptr && (known->in_log || !HasStoredTables()))
      break;
    co_await base::SleepFor(kRolesPoll);
  }
}

base::Task<absl::StatusOr<std::vector<std::string>>> Roles::Apply(Change change,
                                                                  base::Deadline deadline) {
  if (!feature::kRoles.IsOnAt(deps_.state.Get()->transition().format_level))
    co_return co_await ApplyToTables(std::move(change), deadline);
  bool awaits_move = false;
  const Change in_log = [&](const RoleBook& book, const data::Schema& schema,
                            int64_t now_micros) -> absl::StatusOr<cluster::RoleEdits> {
    awaits_move = !book.in_log && HasRoleTables(schema);
    if (awaits_move)
      return absl::UnavailableError(
          "roles cannot be changed now: they are being moved into the metadata log. `tholos tasks` "
          "shows what keeps that waiting");
    THOLOS_ASSIGN_OR_RETURN(cluster::RoleEdits edits, change(book, schema, now_micros));
    if (!book.in_log && !edits.empty()) edits.emplace_back(cluster::EndMove{});
    return edits;
  };
  while (true) {
    auto applied = co_await deps_.log.Apply(in_log, deadline);
    if (applied.ok() || !awaits_move || deps_.clock.Now() + (10 * kRolesPoll) >= deadline)
      co_return applied;
    co_await base::SleepFor(5 * kRolesPoll);
  }
}

// The move reads the tables only after the level has risen. It thus has every write that had ended before that.
base::Task<absl::StatusOr<std::vector<std::string>>> Roles::ApplyToTables(Change change,
                                                                          base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(const RoleBook::Ptr before, co_await Newest());
  const data::Schema::Ptr schema = deps_.state.Get()->schema_ptr();
  THOLOS_CO_ASSIGN_OR_RETURN(const cluster::RoleEdits edits,
                             change(*before, *schema, deps_.clock.WallMicros()));
  if (edits.empty()) co_return std::vector<std::string>();
  auto after = std::make_shared<RoleBook>(*before);
  for (const cluster::RoleEdit& edit : edits) after->Apply(edit);
  absl::Status written = co_await WriteRoleTables(deps_.queries, schema, before, after, deadline);
  if (written.ok()) written = (co_await Newest()).status();
  THOLOS_CO_RETURN_IF_ERROR(written);
  const absl::StatusOr<uint32_t> level = co_await deps_.log.CatchUp(deadline);
  if (level.ok() && !feature::kRoles.IsOnAt(*level)) co_return std::vector<std::string>();
  co_return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kTimeout, .write = true, .consistency = "QUORUM"},
      "the upgrade may have become final during this change of roles, and have left it out. Repeat "
      "the statement");
}

base::Task<absl::StatusOr<std::vector<std::string>>> Roles::ApplyAs(const Identity& who,
                                                                    const Needs& needs,
                                                                    Change change,
                                                                    base::Deadline deadline) {
  const Change checked = [&](const RoleBook& book, const data::Schema& schema,
                             int64_t now_micros) -> absl::StatusOr<cluster::RoleEdits> {
    if (!who.is_node) {
      const Rights rights = Rights::Of(book, who.role);
      THOLOS_RETURN_IF_ERROR(CheckLoginIsValid(who, rights));
      if (deps_.enforced) THOLOS_RETURN_IF_ERROR(Decide(book, who, rights, needs));
    }
    return change(book, schema, now_micros);
  };
  co_return co_await Apply(checked, deadline);
}

cluster::RoleEdits Roles::GrantsOfCreator(const Identity& who,
                                          const std::vector<Resource>& made) const {
  cluster::RoleEdits grants;
  if (!deps_.enforced || who.is_node) return grants;
  for (const Resource& resource : made)
    grants.emplace_back(
        cluster::SetGrant{who.role, resource.Stored(), resource.Applicable().bits()});
  return grants;
}

base::Task<absl::StatusOr<std::string>> Roles::Hash(std::string password) {
  // Every role may change its own, and each hash takes as long as thousands of reads.
  if (hashing_.fetch_add(1, std::memory_order_relaxed) >= kNewHashesMax) {
    hashing_.fetch_sub(1, std::memory_order_relaxed);
    co_return base::Overloaded("too many passwords are changed at once");
  }
  const std::string salt = base::SecureBytes(deps_.random, kNewSaltBytes);
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(deps_.executor.background());
  std::string hash = HashPassword(password, salt);
  hashing_.fetch_sub(1, std::memory_order_relaxed);
  co_await base::SwitchTo(home);
  co_return hash;
}

}  // namespace tholos::cql::auth
