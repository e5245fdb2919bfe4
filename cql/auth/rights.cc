#include "cql/auth/rights.h"

#include <algorithm>
#include <vector>

#include "base/strings.h"

namespace tholos::cql::auth {

bool IsBuiltInRole(const RoleBook& book, std::string_view name) {
  return (name == kMonitorRole || name == kOperatorRole) && book.roles.Find(name) == nullptr;
}

const cluster::Role* FindRole(const RoleBook& book, std::string_view name) {
  static const auto* const built_in = new cluster::Role;
  return IsBuiltInRole(book, name) ? built_in : book.roles.Find(name);
}

PermissionSet GrantOf(const cluster::Role& role, std::string_view resource) {
  const uint32_t* const bits = role.grants.Find(resource);
  return PermissionSet::OfBits(bits == nullptr ? 0 : *bits);
}

Rights Rights::Of(const RoleBook& book, const std::string& name) {
  Rights rights{.own = FindRole(book, name)};
  for (std::vector<const std::string*> left = {&name}; !left.empty();) {
    const std::string& next = *left.back();
    left.pop_back();
    const cluster::Role* const role = FindRole(book, next);
    if (role == nullptr || !rights.roles.emplace(next, role).second) continue;
    rights.is_superuser |= role->is_superuser.value;
    if (IsBuiltInRole(book, next))
      rights.duty = std::max(rights.duty, next == kOperatorRole ? Duty::kOperator : Duty::kMonitor);
    if (const cluster::ServiceLevel* level = book.levels.Find(role->service_level))
      rights.level.Merge(*level);
    for (const std::string& group : role->member_of) left.push_back(&group);
  }
  return rights;
}

bool Rights::Allows(const Need& need) const {
  if (is_superuser) return true;
  for (const auto& [name, role] : roles) {
    for (const std::string& resource : need.granted_on)
      if (GrantOf(*role, resource).Has(need.permission)) return true;
  }
  return false;
}

absl::Status CheckLoginIsValid(const Identity& who, const Rights& rights) {
  const cluster::Role* const own = rights.own;
  const bool can_login = own != nullptr && own->can_login.value;
  if (!who.login_granted || (can_login && own->login_granted <= *who.login_granted))
    return absl::OkStatus();
  std::string_view why = " was dropped or locked out since this login. Log in again";
  if (!can_login) why = own != nullptr ? " may no longer log in" : " was dropped";
  return LoginEnded(base::StrCat("The role ", who.role, why));
}

absl::Status Decide(const RoleBook& book, const Identity& who, const Rights& rights,
                    const Needs& needs) {
  if (needs.changes_status && rights.roles.contains(needs.role))
    return Unauthorized(
        "You aren't allowed to alter your own superuser status or that of a role granted to you");
  if (rights.is_superuser || (needs.duty != Duty::kNone && rights.duty >= needs.duty))
    return absl::OkStatus();
  if (!needs.superusers_only.empty()) return Unauthorized(needs.superusers_only);
  if (needs.only_password && needs.role == who.role) return absl::OkStatus();
  for (const Need& need : needs.all) {
    if (rights.Allows(need)) continue;
    return Unauthorized(base::StrCat("User ", who.role, " has no ", PermissionName(need.permission),
                                     " permission on ", need.resource, " or any of its parents"));
  }
  if (rights.own == nullptr) return Unauthorized("You have not logged in");
  if (needs.role.empty() || needs.role == who.role) return absl::OkStatus();
  const Rights other = Rights::Of(book, needs.role);
  if (other.is_superuser)
    return Unauthorized("Only superusers can alter, drop or grant a role with superuser status");
  if (other.duty > rights.duty)
    return Unauthorized(base::StrCat("Only superusers and members of ",
                                     other.duty == Duty::kOperator ? kOperatorRole : kMonitorRole,
                                     " can alter, drop or grant a role that has its rights"));
  return absl::OkStatus();
}

}  // namespace tholos::cql::auth
