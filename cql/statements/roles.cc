// CREATE, ALTER and DROP ROLE and USER; GRANT and REVOKE of roles. Answers and errors are those of
// Cassandra; that nobody but a superuser changes or gives away a role that is one, is not.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/anonymous_role.h"
#include "cql/auth/password_hash.h"
#include "cql/auth/roles.h"
#include "cql/statements/statements.h"

namespace tholos::cql {
namespace {

using auth::Needs;
using auth::Permission;
using auth::Resource;

absl::Status DoesNotExist(std::string_view role, std::string_view what = "") {
  return base::InvalidRequest(base::StrCat(what, role, " doesn't exist"));
}

absl::Status CheckOptions(const RoleOptions& options, const AnalysisContext& context) {
  if (options.hashed && !auth::CheckPasswordHash(*options.password).ok()) {
    return base::InvalidRequest(
        "Invalid hashed password value. It is that of bcrypt ($2a$...) or SHA-crypt ($5$..., "
        "$6$...), or one that "
        "system_auth.roles has (scrypt$...)");
  }
  if (!options.datacenters) return absl::OkStatus();
  const std::vector<std::string>& known = context.state->datacenters();
  for (const std::string& name : *options.datacenters) {
    if (std::ranges::find(known, name) != known.end()) continue;
    return base::InvalidRequest(
        base::StrCat("Invalid value(s) for DATACENTERS '[", name,
                     "]', All values must be valid datacenters: ", absl::StrJoin(known, ", ")));
  }
  return absl::OkStatus();
}

base::Task<absl::StatusOr<auth::RoleChange>> ToChange(RoleOptions options, auth::Roles& roles) {
  auth::RoleChange change{.is_superuser = options.superuser,
                          .can_login = options.login,
                          .salted_hash = {},
                          .datacenters = options.datacenters};
  if (options.hashed) {
    change.salted_hash = options.password;
  } else if (options.password) {
    THOLOS_CO_ASSIGN_OR_RETURN(change.salted_hash,
                               co_await roles.Hash(*std::move(options.password)));
  }
  co_return change;
}

base::Task<absl::Status> DetachLevel(const Request& request, std::string role) {
  auth::ServiceLevelStore levels(request.services->roles->store(), request.state->schema(),
                                 request.routing.deadline);
  co_return co_await levels.Detach(std::move(role));
}

class CreateRolePlan final : public Plan {
 public:
  CreateRolePlan(CreateRoleStatement statement, Needs needs)
      : statement_(std::move(statement)), needs_(std::move(needs)) {}

  base::Task<absl::Status> Execute(Request& request) const override {
    auth::Roles& roles = *request.services->roles;
    const base::Deadline deadline = request.routing.deadline;
    const std::string& name = statement_.role.name;
    THOLOS_CO_RETURN_IF_ERROR(co_await roles.store().MakeTables(deadline));
    THOLOS_CO_ASSIGN_OR_RETURN(const auto found, co_await roles.store().Find(name, deadline));
    if (found && statement_.if_not_exists) co_return absl::OkStatus();
    if (found) co_return base::InvalidRequest(base::StrCat(name, " already exists"));
    THOLOS_CO_ASSIGN_OR_RETURN(auth::RoleChange change,
                               co_await ToChange(statement_.options, roles));
    if (name == auth::Identity::kAnonymous) {
      THOLOS_CO_RETURN_IF_ERROR(
          co_await auth::SetAnonymousDropped(request.services->schema, false, deadline));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await DetachLevel(request, name));
    THOLOS_CO_RETURN_IF_ERROR(co_await roles.store().Create(name, std::move(change), deadline));
    roles.Forget();
    request.effects.possible = true;
    co_return co_await roles.Made(request.who, {Resource::Role(name)}, deadline);
  }
  std::string_view kind() const override { return "create_role"; }
  const Needs& needs() const override { return needs_; }

 private:
  const CreateRoleStatement statement_;
  const Needs needs_;
};

class AlterRolePlan final : public Plan {
 public:
  AlterRolePlan(AlterRoleStatement statement, Needs needs)
      : statement_(std::move(statement)), needs_(std::move(needs)) {}

  base::Task<absl::Status> Execute(Request& request) const override {
    auth::Roles& roles = *request.services->roles;
    const base::Deadline deadline = request.routing.deadline;
    const std::string& name = statement_.role.name;
    THOLOS_CO_ASSIGN_OR_RETURN(const auto found, co_await roles.store().Find(name, deadline));
    if (!found && statement_.if_exists) co_return absl::OkStatus();
    if (!found) co_return DoesNotExist(name, "Role ");
    THOLOS_CO_RETURN_IF_ERROR(co_await roles.store().MakeTables(deadline));
    THOLOS_CO_ASSIGN_OR_RETURN(auth::RoleChange change,
                               co_await ToChange(statement_.options, roles));
    if (found->can_login && change.can_login.value_or(false))
      change.login_granted = found->login_granted;
    THOLOS_CO_RETURN_IF_ERROR(co_await roles.store().Alter(name, std::move(change), deadline));
    roles.Forget();
    co_return absl::OkStatus();
  }
  std::string_view kind() const override { return "alter_role"; }
  const Needs& needs() const override { return needs_; }

 private:
  const AlterRoleStatement statement_;
  const Needs needs_;
};

class DropRolePlan final : public Plan {
 public:
  DropRolePlan(DropRoleStatement statement, Needs needs)
      : statement_(std::move(statement)), needs_(std::move(needs)) {}

  base::Task<absl::Status> Execute(Request& request) const override {
    auth::Roles& roles = *request.services->roles;
    const base::Deadline deadline = request.routing.deadline;
    const std::string& name = statement_.role.name;
    THOLOS_CO_ASSIGN_OR_RETURN(auto found, co_await roles.store().Find(name, deadline));
    if (!found && statement_.if_exists) co_return absl::OkStatus();
    if (!found) co_return DoesNotExist(name);
    if (request.who.role == name) {
      co_return base::InvalidRequest("Cannot DROP primary role for current login");
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await roles.store().MakeTables(deadline));
    if (name == auth::Identity::kAnonymous) {
      THOLOS_CO_RETURN_IF_ERROR(
          co_await auth::SetAnonymousDropped(request.services->schema, true, deadline));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await roles.store().Drop(*std::move(found), deadline));
    roles.Forget();
    request.effects.possible = true;
    co_return co_await DetachLevel(request, name);
  }
  std::string_view kind() const override { return "drop_role"; }
  const Needs& needs() const override { return needs_; }

 private:
  const DropRoleStatement statement_;
  const Needs needs_;
};

class GrantRolePlan final : public Plan {
 public:
  GrantRolePlan(GrantRoleStatement statement, Needs needs)
      : statement_(std::move(statement)), needs_(std::move(needs)) {}

  base::Task<absl::Status> Execute(Request& request) const override {
    auth::Roles& roles = *request.services->roles;
    const base::Deadline deadline = request.routing.deadline;
    const std::string& role = statement_.role.name;
    const std::string& grantee = statement_.grantee.name;
    const std::vector<std::string> names = {role, grantee};
    std::vector<std::string> member_of;  // the grantee
    for (const std::string& name : names) {
      THOLOS_CO_ASSIGN_OR_RETURN(auto found, co_await roles.store().Find(name, deadline));
      if (!found) co_return DoesNotExist(name);
      member_of = std::move(found->member_of);
    }
    if (statement_.revoke) {
      if (std::ranges::find(member_of, role) == member_of.end()) {
        co_return base::InvalidRequest(base::StrCat(grantee, " is not a member of ", role));
      }
    } else {
      THOLOS_CO_RETURN_IF_ERROR(co_await CheckNoCircle(roles, deadline));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await roles.store().MakeTables(deadline));
    THOLOS_CO_RETURN_IF_ERROR(
        co_await roles.store().SetMember(role, grantee, !statement_.revoke, deadline));
    roles.Forget();
    co_return absl::OkStatus();
  }
  std::string_view kind() const override { return statement_.revoke ? "revoke" : "grant"; }
  const Needs& needs() const override { return needs_; }

 private:
  base::Task<absl::Status> CheckNoCircle(auth::Roles& roles, base::Deadline deadline) const {
    const std::string& role = statement_.role.name;
    const std::string& grantee = statement_.grantee.name;
    const std::vector<std::pair<std::string, std::string>> either = {{grantee, role},
                                                                     {role, grantee}};
    for (const auto& [member, group] : either) {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto rights, co_await roles.ReadRights(member, deadline));
      if (rights->roles.contains(group)) {
        co_return base::InvalidRequest(base::StrCat(member, " is a member of ", group));
      }
    }
    co_return absl::OkStatus();
  }

  const GrantRoleStatement statement_;
  const Needs needs_;
};

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const CreateRoleStatement& statement, AnalysisContext* context) {
  THOLOS_RETURN_IF_ERROR(CheckOptions(statement.options, *context));
  Needs needs = auth::To(Permission::kCreate, Resource::AllRoles());
  if (statement.options.superuser.value_or(false)) {
    needs.superusers_only = "Only superusers can create a role with superuser status";
  } else if (statement.options.datacenters) {
    needs.superusers_only = "Only superusers are allowed to alter access to datacenters.";
  }
  return PlanPtr(std::make_shared<CreateRolePlan>(statement, std::move(needs)));
}

absl::StatusOr<PlanPtr> Analyze(const AlterRoleStatement& statement, AnalysisContext* context) {
  const RoleOptions& options = statement.options;
  if (options == RoleOptions()) return base::InvalidRequest("ALTER [ROLE|USER] can't be empty");
  THOLOS_RETURN_IF_ERROR(CheckOptions(options, *context));
  Needs needs = auth::To(Permission::kAlter, Resource::Role(statement.role.name));
  needs.role = statement.role.name;
  needs.changes_status = options.superuser.has_value();
  needs.only_password = !options.superuser && !options.login && !options.datacenters;
  if (options.superuser) {
    needs.superusers_only = "Only superusers are allowed to alter superuser status";
  } else if (options.datacenters) {
    needs.superusers_only = "Only superusers are allowed to alter access to datacenters.";
  }
  return PlanPtr(std::make_shared<AlterRolePlan>(statement, std::move(needs)));
}

absl::StatusOr<PlanPtr> Analyze(const DropRoleStatement& statement, AnalysisContext*) {
  Needs needs = auth::To(Permission::kDrop, Resource::Role(statement.role.name));
  needs.role = statement.role.name;
  return PlanPtr(std::make_shared<DropRolePlan>(statement, std::move(needs)));
}

absl::StatusOr<PlanPtr> Analyze(const GrantRoleStatement& statement, AnalysisContext*) {
  Needs needs = auth::To(Permission::kAuthorize, Resource::Role(statement.role.name));
  needs.role = statement.role.name;
  return PlanPtr(std::make_shared<GrantRolePlan>(statement, std::move(needs)));
}

}  // namespace tholos::cql
