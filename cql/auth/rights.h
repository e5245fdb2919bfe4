// What one role may do by one book of roles. All of this is pure.
//
// A role has its own permissions and those of all roles that it is a member of. Two roles are built in, and are in no book. They cannot
// log in, and give their members a duty (needs.h) instead of permissions:
//
//   tholos_monitor    watches the cluster
//   tholos_operator   watches and operates it
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "cluster/role_book.h"
#include "cql/auth/needs.h"

namespace tholos::cql::auth {

using cluster::RoleBook;

inline constexpr std::string_view kMonitorRole = "tholos_monitor";
inline constexpr std::string_view kOperatorRole = "tholos_operator";

// A role of the book with such a name is an ordinary one. Only an earlier release could create it.
bool IsBuiltInRole(const RoleBook& book, std::string_view name);
// A role of the book, a built-in one, or null.
const cluster::Role* FindRole(const RoleBook& book, std::string_view name);
PermissionSet GrantOf(const cluster::Role& role, std::string_view resource);

// It refers to its book. A role that does not exist has no rights.
struct Rights {
  static Rights Of(const RoleBook& book, const std::string& name);

  bool Allows(const Need& need) const;

  const cluster::Role* own = nullptr;
  std::map<std::string, const cluster::Role*, std::less<>>
      roles;  // itself, and what it is a member of
  bool is_superuser = false;
  Duty duty = Duty::kNone;
  cluster::ServiceLevel level;  // merged from those of all its roles
};

// LoginEnded, unless the role may still log in and has not lost that right since `who` logged in.
absl::Status CheckLoginIsValid(const Identity& who, const Rights& rights);
// kUnauthorized says what is missing. `rights` are those of `who` by `book`.
absl::Status Decide(const RoleBook& book, const Identity& who, const Rights& rights,
                    const Needs& needs);

}  // namespace tholos::cql::auth
