// GRANT and REVOKE of permissions; LIST ROLES, LIST USERS and LIST PERMISSIONS, with the columns of
// Cassandra's.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_join.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/roles.h"
#include "cql/rows.h"
#include "cql/statements/statements.h"
#include "cql/system_tables.h"
#include "data/schema/views.h"
#include "data/types/elements.h"

namespace tholos::cql {
namespace {

using auth::Needs;
using auth::Permission;
using auth::PermissionSet;
using auth::Resource;

absl::Status DoesNotExist(const Resource& resource) {
  return base::InvalidRequest(base::StrCat(resource.Shown(), " doesn't exist"));
}

absl::StatusOr<Resource> Resolve(const ResourceName& resource, const AnalysisContext& context) {
  using Kind = Resource::Kind;
  if (resource.kind == Kind::kRole) return Resource::Role(resource.name.name);
  if (resource.kind != Kind::kTable) return Resource{resource.kind, resource.name.name, ""};
  THOLOS_ASSIGN_OR_RETURN(std::string keyspace, ResolveKeyspace(resource.name, context));
  return Resource::Table(std::move(keyspace), resource.name.name);
}

// Roles are looked for when the statement runs.
bool Exists(const Resource& resource, const data::Schema& schema) {
  if (!resource.name.empty() && !resource.keyspace.empty()) {
    return schema.FindTable(resource.keyspace, resource.name) != nullptr ||
           schema.FindView(resource.keyspace, resource.name) != nullptr ||
           FindSystemTable(resource.keyspace, resource.name) != nullptr;
  }
  return resource.keyspace.empty() || KeyspaceExists(schema, resource.keyspace);
}

std::vector<ResultColumn> Columns(std::string table,
                                  std::initializer_list<std::string_view> texts) {
  std::vector<ResultColumn> columns;
  for (const std::string_view name : texts) {
    columns.push_back(
        {"system_auth", table, std::string(name), data::DataType(data::TypeId::kText)});
  }
  return columns;
}

// ---- GRANT and REVOKE ----

class GrantPermissionsPlan final : public Plan {
 public:
  GrantPermissionsPlan(GrantPermissionsStatement statement, Resource resource,
                       PermissionSet permissions, Needs needs, data::ViewPtr view)
      : statement_(std::move(statement)),
        resource_(std::move(resource)),
        permissions_(permissions),
        needs_(std::move(needs)),
        view_(std::move(view)) {}

  base::Task<absl::Status> Execute(Request& request) const override {
    auth::Roles& roles = *request.services->roles;
    const base::Deadline deadline = request.routing.deadline;
    const std::string& grantee = statement_.grantee.name;
    const bool revoke = statement_.revoke;
    std::vector<std::string> names = {grantee};
    if (resource_.kind == Resource::Kind::kRole) names.push_back(resource_.name);
    for (const std::string& name : names) {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto found, co_await roles.store().Find(name, deadline));
      if (found) continue;
      co_return base::InvalidRequest(
          name == grantee ? base::StrCat("Role ", name, " doesn't exist")
                          : base::StrCat("Resource ", resource_.Shown(), " doesn't exist"));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await roles.store().MakeTables(deadline));
    THOLOS_CO_ASSIGN_OR_RETURN(const auto stored,
                               co_await roles.store().Permissions(grantee, deadline));
    PermissionSet before;
    for (const auto& each : stored) {
      if (each.resource == resource_.Stored()) before = each.permissions;
    }
    const PermissionSet in_vain = revoke ? permissions_ - before : permissions_ & before;
    // An earlier REVOKE that has timed out may not have reached every datacenter.
    const PermissionSet changed = revoke ? permissions_ : permissions_ - in_vain;
    if (!changed.empty()) {
      THOLOS_CO_RETURN_IF_ERROR(
          co_await roles.store().SetPermissions(grantee, {resource_}, changed, !revoke, deadline));
      roles.Forget();
    }
    if (!in_vain.empty() && statement_.permissions != PermissionSet::All()) {
      request.result.warnings.push_back(
          base::StrCat("Role '", grantee, "' was ", revoke ? "not" : "already", " granted ",
                       absl::StrJoin(in_vain.List(), ", ",
                                     [](std::string* out, Permission permission) {
                                       out->append(auth::PermissionName(permission));
                                     }),
                       " on ", resource_.Shown()));
    }
    if (view_ != nullptr) {
      request.result.warnings.push_back(
          base::StrCat("This does not change who may use the materialized view ",
                       view_->shown->QualifiedName(), ", which has the permissions of its table. ",
                       revoke ? "Revoke" : "Grant", " them on ", view_->table->QualifiedName()));
    }
    co_return absl::OkStatus();
  }
  std::string_view kind() const override { return statement_.revoke ? "revoke" : "grant"; }
  const Needs& needs() const override { return needs_; }

 private:
  const GrantPermissionsStatement statement_;
  const Resource resource_;
  const PermissionSet permissions_;  // that the resource has
  const Needs needs_;
  const data::ViewPtr view_;  // if the resource is one
};

// ---- LIST ROLES and USERS ----

class ListRolesPlan final : public Plan {
 public:
  explicit ListRolesPlan(ListRolesStatement statement) : statement_(std::move(statement)) {
    const data::DataType text(data::TypeId::kText);
    const data::DataType boolean(data::TypeId::kBoolean);
    std::vector<ResultColumn> columns;
    const auto add = [&](std::string name, data::DataType type) {
      columns.push_back(
          {"system_auth", statement_.users ? "users" : "roles", std::move(name), std::move(type)});
    };
    add(statement_.users ? "name" : "role", text);
    add("super", boolean);
    if (!statement_.users) add("login", boolean);
    if (!statement_.users) add("options", data::DataType::Map(text, text, false));
    add("datacenters", text);
    set_result_columns(std::move(columns));
  }

  base::Task<absl::Status> Execute(Request& request) const override {
    auth::Roles& roles = *request.services->roles;
    const base::Deadline deadline = request.routing.deadline;
    THOLOS_CO_ASSIGN_OR_RETURN(const bool sees_all, co_await roles.SeesAll(request.who, deadline));
    THOLOS_CO_ASSIGN_OR_RETURN(const auto all, co_await roles.store().All(deadline));
    const std::string& of = statement_.of ? statement_.of->name : request.who.role;
    if (statement_.of) {
      const bool exists = std::ranges::find(all, of, &auth::StoredRole::name) != all.end();
      if (!exists) co_return DoesNotExist(Resource::Role(of));
      if (!sees_all) {
        THOLOS_CO_ASSIGN_OR_RETURN(const auto own,
                                   co_await roles.RightsOf(request.who.role, deadline));
        if (!own->roles.contains(of)) {
          co_return auth::Unauthorized(
              base::StrCat("You are not authorized to view roles granted to ", of));
        }
      }
    }
    const bool everybody = sees_all && !statement_.of;
    const absl::flat_hash_set<std::string> shown =
        everybody ? absl::flat_hash_set<std::string>() : RolesOf(of, all);
    RowsResult& rows = request.result.result.emplace<RowsResult>();
    rows.columns = shared_result_columns();
    for (const auth::StoredRole& role : all) {
      if (statement_.users && !role.can_login) continue;
      if (everybody || shown.contains(role.name)) Add(role, &rows);
    }
    co_return absl::OkStatus();
  }
  std::string_view kind() const override { return "list_roles"; }
  const Needs& needs() const override { return needs_; }

 private:
  // The role and what it is a member of; NORECURSIVE: directly.
  absl::flat_hash_set<std::string> RolesOf(const std::string& role,
                                           const std::vector<auth::StoredRole>& all) const {
    absl::flat_hash_set<std::string> found;
    std::vector<std::string> left = {role};
    while (!left.empty()) {
      const std::string name = std::move(left.back());
      left.pop_back();
      if (!found.insert(name).second || (!statement_.recursive && name != role)) continue;
      const auto at = std::ranges::find(all, name, &auth::StoredRole::name);
      if (at != all.end()) left.insert(left.end(), at->member_of.begin(), at->member_of.end());
    }
    return found;
  }

  void Add(const auth::StoredRole& role, RowsResult* rows) const {
    std::vector<data::Value> row = {role.name, data::EncodeBoolean(role.is_superuser)};
    if (!statement_.users) row.emplace_back(data::EncodeBoolean(role.can_login));
    if (!statement_.users) row.emplace_back(data::EncodeList({}));  // as an empty map
    row.emplace_back(role.datacenters.empty() ? "ALL" : absl::StrJoin(role.datacenters, ", "));
    AddRow(row, rows);
  }

  const ListRolesStatement statement_;
  const Needs needs_;  // none: everybody sees his own
};

// ---- LIST PERMISSIONS ----

class ListPermissionsPlan final : public Plan {
 public:
  ListPermissionsPlan(ListPermissionsStatement statement, std::optional<Resource> resource)
      : statement_(std::move(statement)) {
    set_result_columns(Columns("permissions", {"role", "username", "resource", "permission"}));
    for (; resource; resource = resource->Parent()) {
      resources_.push_back(resource->Stored());
      if (!statement_.recursive) break;
    }
    if (!resources_.empty() && statement_.resource->kind == Resource::Kind::kRole) {
      role_ = statement_.resource->name.name;
    }
  }

  base::Task<absl::Status> Execute(Request& request) const override {
    auth::Roles& roles = *request.services->roles;
    const base::Deadline deadline = request.routing.deadline;
    const std::vector<std::string> names = {statement_.of ? statement_.of->name : "", role_};
    for (const std::string& name : names) {
      if (name.empty()) continue;
      THOLOS_CO_ASSIGN_OR_RETURN(const auto found, co_await roles.store().Find(name, deadline));
      if (!found) co_return DoesNotExist(Resource::Role(name));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await CheckMaySee(request, roles));
    THOLOS_CO_ASSIGN_OR_RETURN(const auto all,
                               co_await roles.store().Permissions(std::nullopt, deadline));
    auth::Rights::Ptr of;
    if (statement_.of) {
      THOLOS_CO_ASSIGN_OR_RETURN(of, co_await roles.ReadRights(statement_.of->name, deadline));
    }
    RowsResult rows;
    rows.columns = shared_result_columns();
    for (const auth::StoredPermissions& each : all) {
      if (of == nullptr || of->roles.contains(each.role)) Add(each, &rows);
    }
    if (rows.row_count > 0) request.result.result = std::move(rows);
    co_return absl::OkStatus();
  }
  std::string_view kind() const override { return "list_permissions"; }
  const Needs& needs() const override { return needs_; }

 private:
  base::Task<absl::Status> CheckMaySee(const Request& request, auth::Roles& roles) const {
    const base::Deadline deadline = request.routing.deadline;
    THOLOS_CO_ASSIGN_OR_RETURN(const bool sees_all, co_await roles.SeesAll(request.who, deadline));
    if (sees_all) co_return absl::OkStatus();
    if (!statement_.of) {
      co_return auth::Unauthorized("You are not authorized to view everyone's permissions");
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const auto own, co_await roles.RightsOf(request.who.role, deadline));
    if (own->roles.contains(statement_.of->name)) co_return absl::OkStatus();
    co_return auth::Unauthorized(
        base::StrCat("You are not authorized to view ", statement_.of->name, "'s permissions"));
  }

  void Add(const auth::StoredPermissions& stored, RowsResult* rows) const {
    if (!resources_.empty() && std::ranges::find(resources_, stored.resource) == resources_.end()) {
      return;
    }
    const std::optional<Resource> resource = Resource::FromStored(stored.resource);
    for (const Permission permission : (stored.permissions & statement_.permissions).List()) {
      AddRow({stored.role, stored.role, resource ? resource->Shown() : stored.resource,
              std::string(auth::PermissionName(permission))},
             rows);
    }
  }

  const ListPermissionsStatement statement_;
  std::vector<std::string> resources_;  // as they are stored; none: all
  std::string role_;                    // that must exist
  const Needs needs_;                   // none: everybody sees his own
};

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const GrantPermissionsStatement& statement,
                                AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(const Resource resource, Resolve(statement.resource, *context));
  const PermissionSet permissions = statement.permissions & resource.Applicable();
  if (permissions.empty()) {
    return base::SyntaxError(base::StrCat("Resource ", resource.Shown(),
                                          " does not support any of the requested permissions"));
  }
  if (!Exists(resource, context->state->schema())) {
    return base::InvalidRequest(base::StrCat("Resource ", resource.Shown(), " doesn't exist"));
  }
  if (!statement.revoke && auth::IsKeyspaceOfNodes(resource.keyspace) &&
      permissions != PermissionSet{Permission::kSelect}) {
    return auth::Unauthorized(
        "Granting permissions on system keyspaces is strictly limited, this operation is not "
        "permitted");
  }
  Needs needs = auth::To(Permission::kAuthorize, resource);
  for (const Permission permission : permissions.List()) {
    needs.all.emplace_back(permission, resource);
  }
  return PlanPtr(std::make_shared<GrantPermissionsPlan>(
      statement, resource, permissions, std::move(needs),
      context->state->schema().FindView(resource.keyspace, resource.name)));
}

absl::StatusOr<PlanPtr> Analyze(const ListRolesStatement& statement, AnalysisContext*) {
  return PlanPtr(std::make_shared<ListRolesPlan>(statement));
}

absl::StatusOr<PlanPtr> Analyze(const ListPermissionsStatement& statement,
                                AnalysisContext* context) {
  std::optional<Resource> resource;
  if (statement.resource) {
    THOLOS_ASSIGN_OR_RETURN(resource, Resolve(*statement.resource, *context));
    if (!Exists(*resource, context->state->schema())) return DoesNotExist(*resource);
  }
  return PlanPtr(std::make_shared<ListPermissionsPlan>(statement, std::move(resource)));
}

}  // namespace tholos::cql
