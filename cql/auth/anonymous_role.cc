#include "cql/auth/anonymous_role.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/role_store.h"

namespace tholos::cql::auth {
namespace {

constexpr absl::Duration kDecideTimeout = absl::Seconds(3);
constexpr absl::Duration kDecideRetry = absl::Milliseconds(200);
constexpr absl::Duration kDecidedPoll = absl::Milliseconds(10);
// During a rolling upgrade a node of the earlier release can still create the tables.
constexpr absl::Duration kUpgradeCheckInterval = absl::Seconds(10);
constexpr absl::Duration kAnonymousWarningInterval = absl::Minutes(10);

// Returns nothing if the table does not exist.
std::optional<std::string> RolesComment(const data::Schema& schema) {
  const auto table = schema.FindTable("system_auth", "roles");
  if (table == nullptr) return std::nullopt;
  return table->comment;
}

// The condition is evaluated on the newest schema, atomically with the change.
base::Task<absl::Status> SetRolesCommentIf(cluster::SchemaService& service,
                                           std::function<bool(std::string_view)> condition,
                                           std::string_view comment, base::Deadline deadline) {
  const auto change = [&](const data::Schema& schema,
                          int64_t now_micros) -> absl::StatusOr<data::Schema> {
    const auto table = schema.FindTable("system_auth", "roles");
    if (table == nullptr || table->comment == comment || !condition(table->comment)) return schema;
    data::TableSchema altered = *table;
    altered.comment = comment;
    return schema.WithAlteredTable(std::move(altered), now_micros);
  };
  co_return (co_await service.Apply(change, deadline)).status();
}

}  // namespace

bool IsAnonymousDropped(const data::Schema& schema) {
  const auto table = schema.FindTable("system_auth", "roles");
  return table != nullptr && table->comment == kAnonymousDroppedComment;
}

base::Task<absl::Status> SetAnonymousDropped(cluster::SchemaService& schema, bool dropped,
                                             base::Deadline deadline) {
  return SetRolesCommentIf(
      schema,
      [dropped](std::string_view comment) {
        return dropped || comment == kAnonymousDroppedComment;
      },
      dropped ? kAnonymousDroppedComment : kRolesComment, deadline);
}

AnonymousRole::AnonymousRole(Options options, Deps deps)
    : options_(options),
      deps_(std::move(deps)),
      decided_(!options.asks_for_passwords && !NeedsUpgrade()) {}

base::Task<void> AnonymousRole::Start() {
  jobs_.Start({.name = "auth.anonymous_role",
               .period = kUpgradeCheckInterval,
               .at_once = true,
               .retry = kDecideRetry},
              &AnonymousRole::Run, this, deps_.clock.Now());
  co_return;
}

base::Task<void> AnonymousRole::Stop() { co_await jobs_.Stop(); }

bool AnonymousRole::NeedsUpgrade() const { return RolesComment(deps_.state()->schema()) == ""; }

base::Task<absl::Status> AnonymousRole::AwaitDecided(base::Deadline deadline) const {
  while (!decided_) {
    if (deps_.clock.Now() + kDecidedPoll >= deadline) {
      co_return absl::UnavailableError(
          "this node has not reached a majority of the metadata log since it started, so it cannot "
          "tell whether clients without a login are admitted. Log in, or try again later");
    }
    co_await base::SleepFor(kDecidedPoll);
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> AnonymousRole::Admit(base::Deadline deadline) const {
  THOLOS_CO_RETURN_IF_ERROR(co_await AwaitDecided(deadline));
  co_return co_await deps_.queries.CheckLogin(Identity::Role(Identity::kAnonymous), deadline);
}

base::Task<absl::Status> AnonymousRole::Run(base::MonotonicTime& warn_at) {
  if (!decided_ || NeedsUpgrade()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await Decide(deps_.clock.Now() + kDecideTimeout));
    decided_ = true;
  }
  if (options_.asks_for_passwords && deps_.clock.Now() >= warn_at) {
    const absl::Status admitted = co_await Admit(deps_.clock.Now() + kDecideTimeout);
    if (admitted.ok()) {
      deps_.log.Warning("auth",
                        "gRPC clients are admitted without a login, as the role anonymous. Give "
                        "each client a role and a password, then close the port: DROP ROLE "
                        "anonymous (docs/guides/security.md)");
    }
    if (admitted.ok() || absl::IsPermissionDenied(admitted)) {
      warn_at = deps_.clock.Now() + kAnonymousWarningInterval;
    }
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> AnonymousRole::Decide(base::Deadline deadline) {
  THOLOS_CO_RETURN_IF_ERROR(co_await ConfirmSchema(deadline));
  if (!NeedsUpgrade()) co_return absl::OkStatus();
  if (options_.asks_for_passwords && !options_.enforces_permissions && !decided_) {
    THOLOS_CO_RETURN_IF_ERROR(co_await KeepOldClients(deadline));
  }
  co_return co_await SetRolesCommentIf(
      deps_.schema, [](std::string_view comment) { return comment.empty(); }, kRolesComment,
      deadline);
}

base::Task<absl::Status> AnonymousRole::KeepOldClients(base::Deadline deadline) {
  RoleStore store(deps_.queries);
  THOLOS_CO_RETURN_IF_ERROR(co_await store.MakeTables(deadline));
  THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<StoredRole> roles, co_await store.All(deadline));
  // A node that asks for passwords makes sure of a superuser. Without one, passwords are new here.
  const bool had_passwords = std::ranges::any_of(
      roles, [](const StoredRole& role) { return role.is_superuser && role.can_login; });
  const bool exists = std::ranges::any_of(
      roles, [](const StoredRole& role) { return role.name == Identity::kAnonymous; });
  if (!had_passwords || exists) co_return absl::OkStatus();
  // Another node may have finished the upgrade meanwhile, and created that superuser afterwards.
  THOLOS_CO_RETURN_IF_ERROR(co_await ConfirmSchema(deadline));
  if (!NeedsUpgrade()) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(
      co_await store.CreateSuperuserUnlessDropped(std::string(Identity::kAnonymous), deadline));
  deps_.log.Info("auth",
                 "the previous release admitted gRPC clients without a login. The upgrade keeps "
                 "them working as the superuser role anonymous, unless that role has been dropped");
  co_return absl::OkStatus();
}

// A change that changes nothing is evaluated a second time once the log has confirmed the schema. That
// is enough here, although the call fails if some other node cannot apply the schema.
base::Task<absl::Status> AnonymousRole::ConfirmSchema(base::Deadline deadline) const {
  int evaluations = 0;
  uint64_t digest = 0;
  const auto keep = [&](const data::Schema& schema, int64_t) -> absl::StatusOr<data::Schema> {
    ++evaluations;
    digest = schema.digest();
    return schema;
  };
  const absl::Status status = (co_await deps_.schema.Apply(keep, deadline)).status();
  const bool confirmed = evaluations > 1 && deps_.state()->schema().digest() == digest;
  co_return confirmed ? absl::OkStatus() : status;
}

}  // namespace tholos::cql::auth
