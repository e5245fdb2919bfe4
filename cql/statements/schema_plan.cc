#include "cql/statements/schema_plan.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/role_tables.h"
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

// Whoever creates a keyspace or table may do everything with it.
cluster::RoleEdits GrantsOfCreator(const SchemaChangeResult& change, const Request& request) {
  using auth::Resource;
  std::vector<Resource> made;
  if (change.change == "CREATED" && change.target == "KEYSPACE")
    made = {Resource::Keyspace(change.keyspace), Resource::Functions(change.keyspace)};
  if (change.change == "CREATED" && change.target == "TABLE")
    made = {Resource::Table(change.keyspace, change.name)};
  return request.services->roles->GrantsOfCreator(request.who, made);
}

// Once the log has the roles, the entry of the schema change does this.
base::Task<absl::Status> FollowInStoredRoles(const SchemaChangeResult& change, Request& request) {
  const cluster::RoleEdits grants = GrantsOfCreator(change, request);
  if (grants.empty() && change.change != "DROPPED") co_return absl::OkStatus();
  const auto follow = [&](const auth::RoleBook& book, const data::Schema& now, int64_t) {
    cluster::RoleEdits edits = grants;
    auth::RoleBook after = book;
    if (!after.ForgetDropped(request.state->schema(), now)) return edits;
    book.roles.ForEach([&](const std::string& name, const cluster::Role& role) {
      role.grants.ForEach([&](const std::string& resource, uint32_t) {
        if (after.roles.Find(name)->grants.Find(resource) == nullptr)
          edits.emplace_back(cluster::SetGrant{name, resource});
      });
    });
    return edits;
  };
  co_return (co_await request.services->roles->Apply(follow, request.routing.deadline)).status();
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
  const auth::RoleBook::Ptr book = request.services->roles->book();
  const bool has_stored_roles =
      auth::HasRoleTables(request.state->schema()) && (book == nullptr || !book->in_log);
  const auto applied = co_await request.services->schema.ApplyWithGrants(
      std::move(change), GrantsOfCreator(spec_.result, request), deadline);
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
    if (spec_.kind.starts_with("alter_") &&
        (!seems_done || spec_.result.keyspace == cluster::kRolesKeyspace))
      request.result.warnings = spec_.warnings;
    co_return absl::OkStatus();
  }
  request.result.warnings.insert(request.result.warnings.end(), warnings.begin(), warnings.end());
  request.result.result = spec_.result;
  request.result.warnings.insert(request.result.warnings.end(), spec_.warnings.begin(),
                                 spec_.warnings.end());
  if (!has_stored_roles) co_return absl::OkStatus();
  if (const absl::Status followed = co_await FollowInStoredRoles(spec_.result, request);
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
