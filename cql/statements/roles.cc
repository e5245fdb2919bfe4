// CREATE, ALTER and DROP ROLE and USER; GRANT and REVOKE of roles. Answers and errors are those of
// Cassandra; that nobody but a superuser changes or gives away a role that is one, is not.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/password_hash.h"
#include "cql/statements/role_plan.h"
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

// CREATE and ALTER ROLE.
class RoleOptionsPlan : public RolePlan {
 public:
  base::Task<absl::Status> Execute(Request& request) const override {
    std::string salted_hash = options_.password.value_or("");
    if (options_.password && !options_.hashed) {
      THOLOS_CO_ASSIGN_OR_RETURN(salted_hash, co_await request.services->roles->Hash(salted_hash));
    }
    co_return co_await Change(request, std::move(salted_hash));
  }

 protected:
  RoleOptionsPlan(std::string_view kind, Needs needs, RoleOptions options)
      : RolePlan(kind, std::move(needs)), options_(std::move(options)) {}

  // A role that has LOGIN already keeps its connections.
  cluster::Role WithOptions(cluster::Role role, const Step& step) const {
    if (options_.superuser) role.is_superuser = {*options_.superuser, step.micros};
    if (options_.login.value_or(false) && !role.can_login.value) role.login_granted = step.micros;
    if (options_.login) role.can_login = {*options_.login, step.micros};
    if (options_.password) role.salted_hash = {step.salted_hash, step.micros};
    if (options_.datacenters) {
      const std::set names(options_.datacenters->begin(), options_.datacenters->end());
      role.datacenters = {names.begin(), names.end()};
    }
    return role;
  }

 private:
  const RoleOptions options_;
};

class CreateRolePlan final : public RoleOptionsPlan {
 public:
  CreateRolePlan(const CreateRoleStatement& statement, Needs needs)
      : RoleOptionsPlan("create_role", std::move(needs), statement.options),
        name_(statement.role.name),
        if_not_exists_(statement.if_not_exists) {}

  // Applications create their roles at every start, which must work without the metadata log and without a hash.
  base::Task<absl::Status> Execute(Request& request) const override {
    const auth::RoleBook::Ptr book = request.services->roles->book();
    if (if_not_exists_ && book != nullptr && book->in_log && book->roles.Find(name_) != nullptr)
      return base::Task<absl::Status>::Ready(absl::OkStatus());
    return RoleOptionsPlan::Execute(request);
  }

 private:
  absl::StatusOr<cluster::RoleEdits> EditsOf(const Step& step) const override {
    THOLOS_RETURN_IF_ERROR(CheckNotBuiltIn(step.book, name_));
    if (step.book.roles.Find(name_) != nullptr) {
      if (if_not_exists_) return cluster::RoleEdits();
      return base::InvalidRequest(base::StrCat(name_, " already exists"));
    }
    const cluster::Role blank{{false, step.micros}, {false, step.micros}, {"", step.micros}};
    cluster::RoleEdits edits =
        step.request.services->roles->GrantsOfCreator(step.request.who, {Resource::Role(name_)});
    edits.emplace_back(cluster::PutRole{name_, WithOptions(blank, step)});
    return edits;
  }

  const std::string name_;
  const bool if_not_exists_;
};

class AlterRolePlan final : public RoleOptionsPlan {
 public:
  AlterRolePlan(const AlterRoleStatement& statement, Needs needs)
      : RoleOptionsPlan("alter_role", std::move(needs), statement.options),
        name_(statement.role.name),
        if_exists_(statement.if_exists) {}

 private:
  absl::StatusOr<cluster::RoleEdits> EditsOf(const Step& step) const override {
    THOLOS_RETURN_IF_ERROR(CheckNotBuiltIn(step.book, name_));
    if (const cluster::Role* role = step.book.roles.Find(name_))
      return cluster::RoleEdits{cluster::PutRole{name_, WithOptions(*role, step)}};
    if (if_exists_) return cluster::RoleEdits();
    return DoesNotExist(name_, "Role ");
  }

  const std::string name_;
  const bool if_exists_;
};

class DropRolePlan final : public RolePlan {
 public:
  DropRolePlan(DropRoleStatement statement, Needs needs)
      : RolePlan("drop_role", std::move(needs)), statement_(std::move(statement)) {}

 private:
  absl::StatusOr<cluster::RoleEdits> EditsOf(const Step& step) const override {
    const std::string& name = statement_.role.name;
    THOLOS_RETURN_IF_ERROR(CheckNotBuiltIn(step.book, name));
    if (step.book.roles.Find(name) == nullptr) {
      if (statement_.if_exists) return cluster::RoleEdits();
      return DoesNotExist(name);
    }
    if (step.request.who.role == name)
      return base::InvalidRequest("Cannot DROP primary role for current login");
    return cluster::RoleEdits{cluster::DropRole{name}};
  }

  const DropRoleStatement statement_;
};

class GrantRolePlan final : public RolePlan {
 public:
  GrantRolePlan(GrantRoleStatement statement, Needs needs)
      : RolePlan(statement.revoke ? "revoke" : "grant", std::move(needs)),
        statement_(std::move(statement)) {}

 private:
  absl::StatusOr<cluster::RoleEdits> EditsOf(const Step& step) const override {
    const std::string& group = statement_.role.name;
    const std::string& grantee = statement_.grantee.name;
    for (const std::string& name : {group, grantee})
      if (auth::FindRole(step.book, name) == nullptr) return DoesNotExist(name);
    THOLOS_RETURN_IF_ERROR(CheckNotBuiltIn(step.book, grantee));
    cluster::Role role = *step.book.roles.Find(grantee);
    if (statement_.revoke) {
      if (std::erase(role.member_of, group) == 0)
        return base::InvalidRequest(base::StrCat(grantee, " is not a member of ", group));
    } else {
      for (const auto& [member, of] : {std::pair(grantee, group), {group, grantee}})
        if (auth::Rights::Of(step.book, member).roles.contains(of))
          return base::InvalidRequest(base::StrCat(member, " is a member of ", of));
      role.member_of.insert(std::ranges::upper_bound(role.member_of, group), group);
    }
    return cluster::RoleEdits{cluster::PutRole{grantee, std::move(role)}};
  }

  const GrantRoleStatement statement_;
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
