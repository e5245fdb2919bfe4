#include "cluster/role_service_impl.h"

#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::cluster {
namespace {

absl::Status RolesTimeout(const Follower::Reached& reached, std::string_view what) {
  return base::MakeRequestError({.kind = base::RequestErrorKind::kTimeout,
                                 .write = true,
                                 .consistency = "ALL",
                                 .required = static_cast<uint32_t>(reached.asked) + 1,
                                 .received = static_cast<uint32_t>(reached.there) + 1},
                                what);
}

absl::Status RolesErrorOf(const absl::Status& of_log) {
  if (absl::IsUnavailable(of_log)) return base::Annotated("roles cannot be changed now", of_log);
  return absl::IsDeadlineExceeded(of_log) ? RolesTimeout({}, base::ToStd(of_log.message()))
                                          : of_log;
}

}  // namespace

RoleServiceImpl::RoleServiceImpl(Deps deps) : deps_(deps) {
  holder().SetFromLog(deps_.log.metadata()->roles);
  deps_.log.Observe([this](const Metadata::Ptr& now) { holder().SetFromLog(now->roles); });
}

base::Task<absl::StatusOr<RoleServiceImpl::Warnings>> RoleServiceImpl::Apply(
    Change change, base::Deadline deadline) {
  co_return co_await base::RunOn(deps_.executor.shard(0), ApplyHere(std::move(change), deadline));
}

base::Task<absl::StatusOr<RoleServiceImpl::Warnings>> RoleServiceImpl::ApplyHere(
    Change change, base::Deadline deadline) {
  const base::Gate::Holder inside = gate_.Enter();
  if (!inside) co_return absl::UnavailableError("the node is stopping");
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t epoch, co_await ChangeLog(std::move(change), deadline));
  if (deps_.faults.Has("role_change_not_told")) co_return Warnings();
  const Follower::Reached reached = co_await deps_.follower.TellAll(epoch, deadline);
  if (reached.there < reached.asked)
    co_return RolesTimeout(
        reached, base::StrCat("the change of roles is in force here and at ", reached.there, " of ",
                              reached.asked, " other live nodes; it goes on spreading"));
  if (reached.away.empty()) co_return Warnings();
  co_return Warnings{base::StrCat("the change is in force on all nodes but ", reached.away.size(),
                                  " that cannot be reached. If they run, they keep the old roles "
                                  "until they are connected again")};
}

base::Task<absl::StatusOr<uint64_t>> RoleServiceImpl::ChangeLog(Change change,
                                                                base::Deadline deadline) {
  const base::OwnerScope of_node({});  // All other changes wait for this one.
  const base::Semaphore::Units turn = co_await one_change_.Acquire(1);
  for (bool confirmed = false;;) {
    const Metadata::Ptr now = deps_.log.metadata();
    absl::StatusOr<RoleEdits> edits = change(*now->roles, *now->schema, deps_.clock.WallMicros());
    if (!edits.ok() || edits->empty()) {
      if (confirmed && edits.ok()) co_return now->roles->epoch;
      if (confirmed) co_return edits.status();
      THOLOS_CO_RETURN_IF_ERROR(RolesErrorOf(co_await deps_.log.log().ReadBarrier(deadline)));
      confirmed = true;
      continue;
    }
    const absl::StatusOr<uint64_t> epoch = co_await deps_.log.Propose(
        ChangeRoles{now->roles->epoch, now->schema_epoch, *std::move(edits)}, deadline);
    if (epoch.ok()) co_return *epoch;
    if (!absl::IsAborted(epoch.status())) co_return RolesErrorOf(epoch.status());
    if (deps_.clock.Now() >= deadline)
      co_return base::Overloaded("other changes of the roles or the schema were faster");
  }
}

base::Task<absl::StatusOr<uint32_t>> RoleServiceImpl::CatchUp(base::Deadline deadline) {
  co_return co_await base::RunOn(deps_.executor.shard(0), CatchUpHere(deadline));
}

base::Task<absl::StatusOr<uint32_t>> RoleServiceImpl::CatchUpHere(base::Deadline deadline) {
  const base::Gate::Holder inside = gate_.Enter();
  if (!inside) co_return absl::UnavailableError("the node is stopping");
  THOLOS_CO_RETURN_IF_ERROR(co_await deps_.log.log().ReadBarrier(deadline));
  co_return deps_.log.metadata()->FormatLevel();
}

}  // namespace tholos::cluster
