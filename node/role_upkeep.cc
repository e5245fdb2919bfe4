#include "node/role_upkeep.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/role_restore.h"
#include "cql/auth/role_tables.h"
#include "data/schema/staging.h"
#include "ring/features.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kRolesPeriod = absl::Seconds(1);
constexpr absl::Duration kRecordTime = absl::Seconds(2);
constexpr absl::Duration kRolesChangeTime = absl::Seconds(10);
// Other nodes may have to start first.
constexpr absl::Duration kFirstReadTime = absl::Minutes(1);
// A read at QUORUM repairs the replicas of a datacenter that has missed changes.
constexpr uint64_t kReadsBetweenQuorums = 30;

}  // namespace

// cluster::ForkCheck has fetched the entries that this node has missed.
base::Task<absl::Status> RoleUpkeep::CheckSettings() {
  if (!options_.access.has_value()) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(cluster::CheckAccess(*metadata(), node_.id(), access()));
  // A founder records its demand before others join. After an error, the job does.
  if (metadata()->members.size() == 1 && !cql::auth::HasRoleTables(*metadata()->schema) &&
      CheckNobodyIsLockedOut().ok())
    (co_await TryRecordAccess()).IgnoreError();
  co_return absl::OkStatus();
}

bool RoleUpkeep::BeginsToEnforceUnasked() const {
  return options_.permissions_by_default && metadata()->access.empty();
}

absl::Status RoleUpkeep::CheckNobodyIsLockedOut() {
  if (!BeginsToEnforceUnasked()) return absl::OkStatus();
  if (queries_.roles().book() == nullptr)
    return base::Annotated("authenticator: password needs other nodes. Start them",
                           cql::auth::RolesNotReadYet());
  return CheckDefaultPermissions(node_, queries_.roles());
}

absl::Status CheckDefaultPermissions(ClusterMember& node, cql::auth::Roles& roles) {
  constexpr size_t kNamedMax = 5;
  const cluster::RoleBook::Ptr book = roles.book();
  if (book == nullptr || !node.metadata().metadata()->access.empty()) return absl::OkStatus();
  std::vector<std::string> names;
  book->roles.ForEach([&](const std::string& name, const cluster::Role& role) {
    if ((role.can_login.value || name == cql::auth::Identity::kAnonymous) &&
        names.size() < kNamedMax && !cql::auth::Rights::Of(*book, name).is_superuser)
      names.push_back(name);
  });
  if (names.empty()) return absl::OkStatus();
  return base::ForOperator(absl::FailedPreconditionError(base::StrCat(
      "with passwords, permissions are enforced by default. No node has done so before, so that "
      "could lock out roles such as ",
      absl::StrJoin(names, ", "),
      ". Set `authorizer: roles` if they have been granted what they need, or `authorizer: "
      "allow_all` to let every role do everything (docs/guides/security.md)")));
}

base::Task<absl::Status> RoleUpkeep::Start(base::JobRunner& jobs) {
  cluster_.in_force().Observe([this](uint64_t) {
    if (metadata()->schema->FindKeyspace(cluster::kRolesKeyspace) != nullptr) epoch_changed_.Set();
  });
  if (access() > cluster::Access::kOpen) {
    jobs.Start({.name = "auth.stored_roles",
                .period = kRolesPeriod,
                .at_once = true,
                .owner = base::WorkOwner::Logins()},
               &RoleUpkeep::ReadTables, this, uint64_t{0});
    const base::Deadline deadline = deps_.clock.Now() + kFirstReadTime;
    while (BeginsToEnforceUnasked() && queries_.roles().book() == nullptr &&
           deps_.clock.Now() < deadline)
      co_await queries_.roles().AwaitNextRead(deps_.clock.Now() + kRolesPeriod / 10);
    THOLOS_CO_RETURN_IF_ERROR(CheckNobodyIsLockedOut());
    jobs.Start({.name = "auth.access", .period = kRolesPeriod, .at_once = true},
               &RoleUpkeep::RecordAccess, this);
    jobs.Start({.name = "auth.anonymous_role", .period = absl::Minutes(10), .at_once = true},
               &RoleUpkeep::WarnOfAnonymous, this);
  }
  jobs.Start({.name = "auth.move_roles",
              .at_once = true,
              .trigger = &epoch_changed_,
              .retry = kRolesPeriod,
              .retry_max = kRolesChangeTime},
             &RoleUpkeep::MoveTables, this);
  co_return absl::OkStatus();
}

// It does so only once, or a command could not open the cluster while this node runs.
base::Task<absl::Status> RoleUpkeep::TryRecordAccess() {
  if (has_recorded_ || access() == cluster::Access::kOpen ||
      !feature::kRoles.IsOnAt(metadata()->FormatLevel()))
    co_return absl::OkStatus();
  if (metadata()->AccessOf(node_.id()) < access()) {
    THOLOS_CO_RETURN_IF_ERROR(
        (co_await cluster_.log().Propose(cluster::SetAccess{access(), node_.id()},
                                         deps_.clock.Now() + kRecordTime))
            .status());
  }
  has_recorded_ = true;
  co_return absl::OkStatus();
}

base::Task<absl::Status> RoleUpkeep::RecordAccess(base::Job& job) {
  const absl::Status status = co_await TryRecordAccess();
  if (has_recorded_) job.Finish();
  co_return status;
}

// While no replica can be read, the roles that were read last stay in force.
base::Task<absl::Status> RoleUpkeep::ReadTables(uint64_t& reads, base::Job& job) {
  using enum coordinator::ConsistencyLevel;
  const data::Schema::Ptr schema = node_.cluster()->schema_ptr();
  if (metadata()->roles->in_log) job.Finish();
  if (metadata()->roles->in_log || !cql::auth::HasRoleTables(*schema)) co_return absl::OkStatus();
  const base::MonotonicTime began = deps_.clock.Now();
  const bool repairs = ++reads % kReadsBetweenQuorums == 0;
  absl::StatusOr<cluster::RoleBook::Ptr> book;
  for (const auto level :
       {repairs ? kQuorum : kLocalQuorum, repairs ? kLocalQuorum : kQuorum, kOne}) {
    book = co_await cql::auth::ReadRoleTables(queries_, schema, level);
    if (book.ok()) break;
  }
  if (!book.ok()) co_return metadata()->roles->in_log ? absl::OkStatus() : book.status();
  cluster_.roles().holder().SetFromTables(*std::move(book));
  // Very many roles are read less often.
  job.RunAgainIn(std::clamp(4 * (deps_.clock.Now() - began), kRolesPeriod, kRolesChangeTime));
  co_return absl::OkStatus();
}

base::Task<absl::Status> RoleUpkeep::MoveTables(base::Job& job) {
  using enum coordinator::ConsistencyLevel;
  const cluster::Metadata::Ptr now = cluster_.metadata();
  if (!feature::kRoles.IsOnAt(now->FormatLevel())) co_return absl::OkStatus();
  const bool moves = !now->roles->in_log;
  if (moves ? !cql::auth::HasRoleTables(*now->schema)
            : cql::auth::WithoutRoleTables(*now->schema, deps_.clock.WallMicros())
                      .value_or(*now->schema)
                      .digest() == now->schema->digest())
    co_return absl::OkStatus();
  job.RunAgainIn(kRolesPeriod);
  if (!cluster_.log().log().is_leader()) co_return absl::OkStatus();
  if (!moves)
    co_return (co_await cluster_.schema().Apply(cql::auth::WithoutRoleTables,
                                                deps_.clock.Now() + kRolesChangeTime))
        .status();
  auto stored = co_await cql::auth::ReadRoleTables(queries_, now->schema, kAll);
  if (!stored.ok()) stored = co_await cql::auth::ReadRoleTables(queries_, now->schema, kQuorum);
  if (!stored.ok()) co_return base::Annotated("the stored roles cannot be read", stored.status());
  THOLOS_CO_RETURN_IF_ERROR(co_await cql::auth::MoveRolesIntoLog(cluster_.roles(), *stored));
  deps_.log.Info("auth", base::StrCat((*stored)->roles.size(),
                                      " roles have moved from system_auth into the metadata log"));
  co_return absl::OkStatus();
}

void RoleUpkeep::WarnOfAnonymous() {
  const cluster::RoleBook::Ptr book = queries_.roles().book();
  if (book == nullptr || book->roles.Find(cql::auth::Identity::kAnonymous) == nullptr) return;
  deps_.log.Warning("auth",
                    "gRPC clients are admitted without a login, as the role anonymous. Give each "
                    "client a role and a password, then close the port: DROP ROLE anonymous "
                    "(docs/guides/security.md)");
}

base::Task<absl::Status> RestoreRolesOfBackup(ClusterMember* node, cql::Processor* queries,
                                              cluster::RoleBook::Ptr saved,
                                              std::function<void(std::string)> report) {
  if (saved == nullptr) {
    const data::Schema::Ptr schema = node->cluster()->schema_ptr();
    if (schema->FindTable(cluster::kRolesKeyspace, data::StagingName("roles")) == nullptr)
      co_return absl::FailedPreconditionError(
          "the restore was cancelled, or does not include system_auth.roles");
    THOLOS_CO_ASSIGN_OR_RETURN(
        saved, co_await cql::auth::ReadRoleTables(
                   *queries, schema, coordinator::ConsistencyLevel::kQuorum, /*staged=*/true));
  }
  co_return co_await cql::auth::RestoreRoles(queries->roles(), std::move(saved), std::move(report));
}

}  // namespace tholos::node
