#include <utility>

#include "cql/testing/ast_print.h"
#include "cql/text.h"

namespace tholos::cql {
namespace {

std::string OptionsToCql(const RoleOptions& options) {
  std::string text;
  std::string_view word = " WITH ";
  const auto add = [&](std::initializer_list<std::string_view> parts) {
    text += std::exchange(word, " AND ");
    text += Concat(parts);
  };
  if (options.password) {
    add({options.hashed ? "HASHED " : "", "PASSWORD = ", QuoteString(*options.password)});
  }
  if (options.superuser) add({"SUPERUSER = ", *options.superuser ? "true" : "false"});
  if (options.login) add({"LOGIN = ", *options.login ? "true" : "false"});
  if (!options.datacenters) return text;
  if (options.datacenters->empty()) {
    add({"ACCESS TO ALL DATACENTERS"});
    return text;
  }
  std::string names;
  for (const std::string& name : *options.datacenters) {
    names += Concat({names.empty() ? "" : ", ", QuoteString(name)});
  }
  add({"ACCESS TO DATACENTERS {", names, "}"});
  return text;
}

std::string PermissionsToCql(auth::PermissionSet permissions) {
  if (permissions == auth::PermissionSet::All()) return "ALL PERMISSIONS";
  std::string text;
  for (const auth::Permission permission : permissions.List()) {
    text += Concat({text.empty() ? "" : ", ", auth::PermissionName(permission)});
  }
  return text;
}

std::string ResourceToCql(const ResourceName& resource) {
  static constexpr std::string_view kWords[] = {
      "ALL KEYSPACES", "KEYSPACE ", "ALL TABLES IN KEYSPACE ", "TABLE ",
      "ALL ROLES",     "ROLE ",     "ALL FUNCTIONS",           "ALL FUNCTIONS IN KEYSPACE "};
  return Concat({" ON ", kWords[static_cast<size_t>(resource.kind)],
                 resource.name.name.empty() ? "" : ToCql(resource.name)});
}

std::string ListedToCql(const std::optional<Identifier>& of, bool recursive) {
  return Concat({of ? " OF " : "", of ? QuoteName(of->name) : "", recursive ? "" : " NORECURSIVE"});
}

}  // namespace

std::string RolesToCql(const ServiceLevelStatement& statement) {
  using enum ServiceLevelStatement::Kind;
  const std::string level = QuoteName(statement.level.name);
  const std::string role = QuoteName(statement.role.name);
  std::string options;
  for (const auto& [name, value] : statement.options)
    options += Concat({options.empty() ? " WITH " : " AND ", QuoteName(name), " = ",
                       value ? ToCql(Term{*value}) : "null"});
  switch (statement.kind) {
    case kCreate:
      return Concat(
          {"CREATE SERVICE LEVEL ", statement.conditional ? "IF NOT EXISTS " : "", level, options});
    case kAlter:
      return Concat({"ALTER SERVICE LEVEL ", level, options});
    case kDrop:
      return Concat({"DROP SERVICE LEVEL ", statement.conditional ? "IF EXISTS " : "", level});
    case kAttach:
      return Concat({"ATTACH SERVICE LEVEL ", level, " TO ", role});
    case kDetach:
      return "DETACH SERVICE LEVEL FROM " + role;
    case kList:
      return statement.level.name.empty() ? "LIST ALL SERVICE LEVELS"
                                          : "LIST SERVICE LEVEL " + level;
    case kListAttached:
      return statement.role.name.empty() ? "LIST ALL ATTACHED SERVICE LEVELS"
                                         : "LIST ATTACHED SERVICE LEVEL OF " + role;
    case kListEffective:
      break;
  }
  return "LIST EFFECTIVE SERVICE LEVEL OF " + role;
}

std::string RolesToCql(const CancelStatement& statement) {
  return statement.id ? "CANCEL STATEMENT " + QuoteString(*statement.id)
                      : "CANCEL STATEMENTS OF " + QuoteName(statement.role.name);
}

std::string RolesToCql(const CreateRoleStatement& statement) {
  return Concat({"CREATE ROLE ", statement.if_not_exists ? "IF NOT EXISTS " : "",
                 QuoteName(statement.role.name), OptionsToCql(statement.options)});
}

std::string RolesToCql(const AlterRoleStatement& statement) {
  return Concat({"ALTER ROLE ", statement.if_exists ? "IF EXISTS " : "",
                 QuoteName(statement.role.name), OptionsToCql(statement.options)});
}

std::string RolesToCql(const DropRoleStatement& statement) {
  return Concat(
      {"DROP ROLE ", statement.if_exists ? "IF EXISTS " : "", QuoteName(statement.role.name)});
}

std::string RolesToCql(const GrantRoleStatement& statement) {
  return Concat({statement.revoke ? "REVOKE " : "GRANT ", QuoteName(statement.role.name),
                 statement.revoke ? " FROM " : " TO ", QuoteName(statement.grantee.name)});
}

std::string RolesToCql(const GrantPermissionsStatement& statement) {
  return Concat({statement.revoke ? "REVOKE " : "GRANT ", PermissionsToCql(statement.permissions),
                 ResourceToCql(statement.resource), statement.revoke ? " FROM " : " TO ",
                 QuoteName(statement.grantee.name)});
}

std::string RolesToCql(const ListRolesStatement& statement) {
  return Concat({"LIST ", statement.users ? "USERS" : "ROLES",
                 ListedToCql(statement.of, statement.recursive)});
}

std::string RolesToCql(const ListPermissionsStatement& statement) {
  return Concat({"LIST ", PermissionsToCql(statement.permissions),
                 statement.resource ? ResourceToCql(*statement.resource) : "",
                 ListedToCql(statement.of, statement.recursive)});
}

}  // namespace tholos::cql
