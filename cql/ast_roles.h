// What statements about roles and permissions say. See ast.h.
//
// CREATE, ALTER and DROP USER are ROLE statements: CREATE USER u is CREATE ROLE u WITH SUPERUSER =
// false AND LOGIN = true.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cql/ast_terms.h"
#include "cql/auth/permission.h"

namespace tholos::cql {

// What follows WITH; nothing: not given.
struct RoleOptions {
  std::optional<std::string> password;
  bool hashed = false;  // `password` is what would be stored of it
  std::optional<bool> superuser;
  std::optional<bool> login;
  std::optional<std::vector<std::string>> datacenters;  // that it may use; none: ALL

  friend bool operator==(const RoleOptions&, const RoleOptions&) = default;
};

struct CreateRoleStatement : Node {
  bool if_not_exists = false;
  Identifier role;
  RoleOptions options;

  friend bool operator==(const CreateRoleStatement&, const CreateRoleStatement&) = default;
};

struct AlterRoleStatement : Node {
  bool if_exists = false;
  Identifier role;
  RoleOptions options;

  friend bool operator==(const AlterRoleStatement&, const AlterRoleStatement&) = default;
};

struct DropRoleStatement : Node {
  bool if_exists = false;
  Identifier role;

  friend bool operator==(const DropRoleStatement&, const DropRoleStatement&) = default;
};

// GRANT role TO grantee, REVOKE role FROM grantee.
struct GrantRoleStatement : Node {
  bool revoke = false;
  Identifier role;
  Identifier grantee;

  friend bool operator==(const GrantRoleStatement&, const GrantRoleStatement&) = default;
};

// What follows ON. A keyspace or role is in name.name.
struct ResourceName : Node {
  auth::Resource::Kind kind = auth::Resource::Kind::kTable;
  QualifiedName name;

  friend bool operator==(const ResourceName&, const ResourceName&) = default;
};

// GRANT permissions ON resource TO grantee, REVOKE permissions ON resource FROM grantee.
struct GrantPermissionsStatement : Node {
  bool revoke = false;
  auth::PermissionSet permissions;  // All() of ALL PERMISSIONS
  ResourceName resource;
  Identifier grantee;

  friend bool operator==(const GrantPermissionsStatement&,
                         const GrantPermissionsStatement&) = default;
};

// LIST ROLES [OF role] [NORECURSIVE], LIST USERS.
struct ListRolesStatement : Node {
  bool users = false;  // nothing else is set
  std::optional<Identifier> of;
  bool recursive = true;

  friend bool operator==(const ListRolesStatement&, const ListRolesStatement&) = default;
};

// LIST permissions [ON resource] [OF role] [NORECURSIVE].
struct ListPermissionsStatement : Node {
  auth::PermissionSet permissions;
  std::optional<ResourceName> resource;
  std::optional<Identifier> of;
  bool recursive = true;

  friend bool operator==(const ListPermissionsStatement&,
                         const ListPermissionsStatement&) = default;
};

// A name that the statement does not have is empty, as in LIST ALL.
struct ServiceLevelStatement : Node {
  enum class Kind : uint8_t {
    kCreate,
    kAlter,
    kDrop,
    kAttach,
    kDetach,
    kList,
    kListAttached,
    kListEffective
  };
  Kind kind = Kind::kCreate;
  bool conditional = false;  // IF NOT EXISTS, or IF EXISTS
  Identifier level;
  Identifier role;
  std::map<std::string, std::optional<Literal>> options;  // nothing: null

  friend bool operator==(const ServiceLevelStatement&, const ServiceLevelStatement&) = default;
};

// CANCEL STATEMENT 'id', CANCEL STATEMENTS OF role.
struct CancelStatement : Node {
  std::optional<std::string> id;
  Identifier role;

  friend bool operator==(const CancelStatement&, const CancelStatement&) = default;
};

}  // namespace tholos::cql
