#include "cql/statements/schema_plan.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/roles.h"
#include "cql/statements/options.h"

namespace tholos::cql {
namespace {

constexpr absl::Duration kConfirmationMax = absl::Seconds(1);

// Whether an ALTER leaves what it names as it was: with IF [NOT] EXISTS, or options of the same
// values. Drivers would read the schema again for nothing.
bool IsSame(const SchemaChangeResult& change, const data::Schema& before,
            const data::Schema& after) {
  if (change.change != "UPDATED") return false;
  const auto same = [](const auto& old, const auto& now) {
    return old != nullptr && now != nullptr && *old == *now;
  };
  if (change.target == "KEYSPACE") {
    return same(before.FindKeyspace(change.keyspace), after.FindKeyspace(change.keyspace));
  }
  if (change.target == "TYPE") {
    return same(before.FindType(change.keyspace, change.name),
                after.FindType(change.keyspace, change.name));
  }
  return same(before.FindTable(change.keyspace, change.name),
              after.FindTable(change.keyspace, change.name));
}

// Whoever makes a keyspace or table may do everything with it; a new one of the same name begins
// without the permissions that there were on the old one.
base::Task<absl::Status> FollowWithPermissions(const SchemaChangeResult& change, Request& request) {
  using auth::Resource;
  std::vector<Resource> resources;
  if (change.target == "KEYSPACE") {
    resources = {Resource::Keyspace(change.keyspace), Resource::Functions(change.keyspace)};
  } else if (change.target == "TABLE") {
    resources = {Resource::Table(change.keyspace, change.name)};
  }
  auth::Roles& roles = *request.services->roles;
  const base::Deadline deadline = request.routing.deadline;
  if (resources.empty() || change.change == "UPDATED") co_return absl::OkStatus();
  if (change.change == "DROPPED") co_return co_await roles.Dropped(std::move(resources), deadline);
  co_return co_await roles.Made(request.who, std::move(resources), deadline);
}

}  // namespace

base::Task<absl::Status> SchemaPlan::Execute(Request& request) const {
  if (spec_.check != nullptr) THOLOS_CO_RETURN_IF_ERROR(co_await spec_.check(request));
  // This node's schema may be stale, so only the metadata log can tell that there is nothing to do.
  const bool seems_done = spec_.already_done && spec_.already_done(request.state->schema());
  if (seems_done && request.who.is_node) co_return absl::OkStatus();
  // Applications create their tables at every start, which must work without the metadata log too.
  const bool may_go_unconfirmed = seems_done && spec_.kind.starts_with("create_");
  base::Deadline deadline = request.routing.deadline;
  if (may_go_unconfirmed)
    deadline = std::min<base::Deadline>(deadline, request.services->clock.Now() + kConfirmationMax);
  // The change outlives this frame if the deadline passes, and may run on another thread.
  auto nothing_to_do = std::make_shared<std::atomic<bool>>(seems_done);
  cluster::SchemaService::Change change = [spec = spec_, nothing_to_do](
                                              const data::Schema& current,
                                              int64_t now_micros) -> absl::StatusOr<data::Schema> {
    *nothing_to_do = spec.already_done && spec.already_done(current);
    if (*nothing_to_do) return current;
    absl::StatusOr<data::Schema> next = spec.change(current, now_micros);
    if (!next.ok() || !IsSame(spec.result, current, *next)) return next;
    *nothing_to_do = true;
    return current;
  };
  const auto applied = co_await request.services->schema.Apply(std::move(change), deadline);
  if (!applied.ok() && may_go_unconfirmed && *nothing_to_do) {
    request.result.warnings.push_back(
        base::StrCat("It exists on this node, but the cluster has not confirmed that: ",
                     applied.status().message()));
    co_return absl::OkStatus();
  }
  if (!applied.ok()) co_return applied.status();
  const std::vector<std::string>& warnings = *applied;
  if (*nothing_to_do) {
    // An option that is ignored changes nothing, and its warning matters all the more.
    if (spec_.kind.starts_with("alter_") && !seems_done) request.result.warnings = spec_.warnings;
    co_return absl::OkStatus();
  }
  request.result.warnings.insert(request.result.warnings.end(), warnings.begin(), warnings.end());
  request.result.result = spec_.result;
  request.result.warnings.insert(request.result.warnings.end(), spec_.warnings.begin(),
                                 spec_.warnings.end());
  if (const absl::Status followed = co_await FollowWithPermissions(spec_.result, request);
      !followed.ok()) {
    request.result.warnings.push_back(base::StrCat(
        "It is done, but the permissions on it could not be changed: ", followed.message()));
  }
  co_return absl::OkStatus();
}

absl::Status CheckedName(const absl::Status& name, Position position) {
  return name.ok() ? name : ErrorOfAt(position, name);
}

}  // namespace tholos::cql
