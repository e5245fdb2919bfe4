// GRANT and REVOKE of permissions; LIST ROLES, LIST USERS and LIST PERMISSIONS, with the columns of
// Cassandra's.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/rows.h"
#include "cql/statements/role_plan.h"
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

// Whether `who` sees what others may do: superusers, and roles that have DESCRIBE on all roles.
bool SeesAllRoles(const Request& request) {
  return request.services->roles
      ->Check(request.who, auth::To(Permission::kDescribe, Resource::AllRoles()))
      .ok();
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

class GrantPermissionsPlan final : public RolePlan {
 public:
  GrantPermissionsPlan(GrantPermissionsStatement statement, Resource resource,
                       PermissionSet permissions, Needs needs)
      : RolePlan(statement.revoke ? "revoke" : "grant", std::move(needs)),
        statement_(std::move(statement)),
        resource_(std::move(resource)),
        permissions_(permissions) {}

 private:
  const std::string& grantee() const { return statement_.grantee.name; }

  absl::StatusOr<cluster::RoleEdits> EditsOf(const Step& step) const override {
    THOLOS_RETURN_IF_ERROR(CheckNotBuiltIn(step.book, grantee()));
    const cluster::Role* const role = step.book.roles.Find(grantee());
    if (role == nullptr)
      return base::InvalidRequest(base::StrCat("Role ", grantee(), " doesn't exist"));
    if (resource_.kind == Resource::Kind::kRole
            ? auth::FindRole(step.book, resource_.name) == nullptr
            : !ResourceExists(resource_, step.schema))
      return base::InvalidRequest(base::StrCat("Resource ", resource_.Shown(), " doesn't exist"));
    const bool revoke = statement_.revoke;
    const PermissionSet before = auth::GrantOf(*role, resource_.Stored());
    const PermissionSet after = revoke ? before - permissions_ : before | permissions_;
    const PermissionSet in_vain = revoke ? permissions_ - before : permissions_ & before;
    if (!in_vain.empty() && statement_.permissions != PermissionSet::All())
      step.warnings.push_back(base::StrCat("Role '", grantee(), "' was ",
                                           revoke ? "not" : "already", " granted ", in_vain.Shown(),
                                           " on ", resource_.Shown()));
    const data::ViewPtr view = step.schema.FindView(resource_.keyspace, resource_.name);
    if (revoke) {
      THOLOS_RETURN_IF_ERROR(CheckNothingRemains(step, view, /*changes=*/before != after));
    } else if (view != nullptr) {
      step.warnings.push_back(base::StrCat(
          "This does not change who may use the materialized view ", view->shown->QualifiedName(),
          ", which has the permissions of its table. Grant them on ",
          view->table->QualifiedName()));
    }
    if (before == after) return cluster::RoleEdits();
    return cluster::RoleEdits{cluster::SetGrant{grantee(), resource_.Stored(), after.bits()}};
  }

  // A REVOKE must not look as if it had ended an access that goes on. A role may still exchange a grant of its own for that of a group.
  absl::Status CheckNothingRemains(const Step& step, const data::ViewPtr& view,
                                   bool changes) const {
    const Resource used =
        view == nullptr ? resource_ : Resource::Table(resource_.keyspace, view->table->name);
    const std::vector<std::string> covering = auth::Need(Permission::kSelect, used).granted_on;
    for (const auto& [holder, role] : auth::Rights::Of(step.book, grantee()).roles) {
      for (const std::string& stored : covering) {
        const PermissionSet left = auth::GrantOf(*role, stored) & permissions_;
        const bool is_own = holder == grantee();
        if (left.empty() || (is_own && stored == resource_.Stored())) continue;
        const std::string remains =
            base::StrCat(left.Shown(), " on ", resource_.Shown(), " through the grant on ",
                         Resource::FromStored(stored).value_or(used).Shown(),
                         is_own ? "" : " to the role " + holder);
        if (is_own || !changes)
          return base::InvalidRequest(
              base::StrCat(grantee(), " would keep ", remains, ". Revoke that ",
                           is_own ? "grant" : "grant or that role", " first"));
        step.warnings.push_back(base::StrCat(grantee(), " keeps ", remains));
      }
    }
    return absl::OkStatus();
  }

  const GrantPermissionsStatement statement_;
  const Resource resource_;
  const PermissionSet permissions_;  // that the resource has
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

  // The built-in roles appear only among the roles of their members.
  base::Task<absl::Status> Execute(Request& request) const override {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto book, co_await request.services->roles->Newest());
    const bool sees_all = SeesAllRoles(request);
    const std::string& of = statement_.of ? statement_.of->name : request.who.role;
    const auth::Rights shown = auth::Rights::Of(*book, of);
    if (statement_.of && shown.own == nullptr) co_return DoesNotExist(Resource::Role(of));
    if (statement_.of && !sees_all && !auth::Rights::Of(*book, request.who.role).roles.contains(of))
      co_return auth::Unauthorized(
          base::StrCat("You are not authorized to view roles granted to ", of));
    RowsResult& rows = request.result.result.emplace<RowsResult>();
    rows.columns = shared_result_columns();
    if (sees_all && !statement_.of) {
      book->roles.ForEach([&](const auto& name, const auto& role) { Add(name, role, &rows); });
      co_return absl::OkStatus();
    }
    for (const auto& [name, role] : shown.roles) {
      if (statement_.recursive || name == of || std::ranges::count(shown.own->member_of, name) > 0)
        Add(name, *role, &rows);
    }
    if (!statement_.of)
      request.result.warnings.emplace_back(
          "only your own roles are listed: all need DESCRIBE on ALL ROLES");
    co_return absl::OkStatus();
  }
  std::string_view kind() const override { return "list_roles"; }
  const Needs& needs() const override { return needs_; }

 private:
  void Add(const std::string& name, const cluster::Role& role, RowsResult* rows) const {
    if (statement_.users && !role.can_login.value) return;
    std::vector<data::Value> row = {name, data::EncodeBoolean(role.is_superuser.value)};
    if (!statement_.users) row.emplace_back(data::EncodeBoolean(role.can_login.value));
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
    THOLOS_CO_ASSIGN_OR_RETURN(const auto book, co_await request.services->roles->Newest());
    const std::string of = statement_.of ? statement_.of->name : "";
    for (const std::string& name : {of, role_})
      if (!name.empty() && auth::FindRole(*book, name) == nullptr)
        co_return DoesNotExist(Resource::Role(name));
    if (!SeesAllRoles(request) && !auth::Rights::Of(*book, request.who.role).roles.contains(of))
      co_return auth::Unauthorized(base::StrCat("You are not authorized to view ",
                                                of.empty() ? "everyone" : of, "'s permissions"));
    RowsResult rows;
    rows.columns = shared_result_columns();
    if (of.empty())
      book->roles.ForEach([&](const auto& name, const auto& role) { Add(name, role, &rows); });
    for (const auto& [name, role] : auth::Rights::Of(*book, of).roles) Add(name, *role, &rows);
    if (rows.row_count > 0) request.result.result = std::move(rows);
    co_return absl::OkStatus();
  }
  std::string_view kind() const override { return "list_permissions"; }
  const Needs& needs() const override { return needs_; }

 private:
  void Add(const std::string& name, const cluster::Role& role, RowsResult* rows) const {
    role.grants.ForEach([&](const std::string& stored, uint32_t bits) {
      if (!resources_.empty() && std::ranges::count(resources_, stored) == 0) return;
      const std::optional<Resource> resource = Resource::FromStored(stored);
      for (const Permission permission :
           (PermissionSet::OfBits(bits) & statement_.permissions).List())
        AddRow({name, name, resource ? resource->Shown() : stored,
                std::string(auth::PermissionName(permission))},
               rows);
    });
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
  if (!ResourceExists(resource, context->state->schema())) {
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
  return PlanPtr(
      std::make_shared<GrantPermissionsPlan>(statement, resource, permissions, std::move(needs)));
}

absl::StatusOr<PlanPtr> Analyze(const ListRolesStatement& statement, AnalysisContext*) {
  return PlanPtr(std::make_shared<ListRolesPlan>(statement));
}

absl::StatusOr<PlanPtr> Analyze(const ListPermissionsStatement& statement,
                                AnalysisContext* context) {
  std::optional<Resource> resource;
  if (statement.resource) {
    THOLOS_ASSIGN_OR_RETURN(resource, Resolve(*statement.resource, *context));
    if (!ResourceExists(*resource, context->state->schema())) return DoesNotExist(*resource);
  }
  return PlanPtr(std::make_shared<ListPermissionsPlan>(statement, std::move(resource)));
}

}  // namespace tholos::cql
