// What Apply does for roles, and for the record of what nodes demand of their clients.
#include <algorithm>
#include <utility>

#include "base/needs_operator.h"
#include "base/strings.h"
#include "cluster/metadata.h"
#include "cluster/ring_entries.h"
#include "ring/features.h"

namespace tholos::cluster {
namespace {

absl::Status CheckRolesLevel(const Metadata& now) {
  if (feature::kRoles.WasOnAt(now.FormatLevel())) return absl::OkStatus();
  return Refused("this needs release 0.7 on all nodes, and a final upgrade (`tholos upgrade`)");
}

void SetBook(RoleBook book, Metadata* next) {
  book.epoch = next->epoch;
  next->roles = std::make_shared<const RoleBook>(std::move(book));
}

}  // namespace

absl::Status CheckRolesLevel(const Metadata& now, const Change& change) {
  static_assert(feature::kStopLease.level == feature::kRoles.level);
  const bool is_of_roles = std::holds_alternative<ChangeRoles>(change) ||
                           std::holds_alternative<SetAccess>(change) ||
                           std::holds_alternative<SetStopLease>(change);
  return is_of_roles ? CheckRolesLevel(now) : absl::OkStatus();
}

absl::Status PutRoles(const ChangeRoles& change, Metadata* next) {
  if (change.roles_epoch != next->roles->epoch || change.schema_epoch != next->schema_epoch)
    return absl::AbortedError("the roles or the schema have changed since");
  RoleBook book = *next->roles;
  for (const RoleEdit& edit : change.edits) book.Apply(edit);
  SetBook(std::move(book), next);
  return absl::OkStatus();
}

void FollowSchemaWithRoles(const data::Schema& before, const RoleEdits& grants, Metadata* next) {
  RoleBook book = *next->roles;
  if (!book.ForgetDropped(before, *next->schema) && grants.empty()) return;
  for (const RoleEdit& grant : grants) book.Apply(grant);
  SetBook(std::move(book), next);
}

// The first node that demands logins leaves the others as they are, so that a rolling restart can secure them one by one.
absl::Status PutAccess(const SetAccess& set, Metadata* next) {
  if (!set.node.has_value()) {
    for (auto& [id, access] : next->access) access = std::min(access, set.access);
    return absl::OkStatus();
  }
  if (!next->members.contains(*set.node)) return Refused("that node is no member");
  for (const auto& [id, member] : next->members) next->access.try_emplace(id, Access::kOpen);
  next->access[*set.node] = std::max(next->access[*set.node], set.access);
  return absl::OkStatus();
}

void FitAccessToMembers(Metadata* next) {
  if (next->access.empty()) return;
  for (const auto& [id, member] : next->members) next->access.try_emplace(id, next->AccessOf(id));
  std::erase_if(next->access, [next](const auto& of) { return !next->members.contains(of.first); });
}

Access Metadata::AccessOf(const ring::NodeId& id) const {
  if (const auto own = access.find(id); own != access.end()) return own->second;
  Access highest = Access::kOpen;
  for (const auto& [other, each] : access) highest = std::max(highest, each);
  return highest;
}

absl::Status CheckAccess(const Metadata& now, const ring::NodeId& id, Access configured) {
  const Access required = now.AccessOf(id);
  if (configured >= required) return absl::OkStatus();
  const bool lacks_passwords = configured == Access::kOpen;
  return base::ForOperator(Refused(base::StrCat(
      "the cluster needs ", AccessName(required), ", but this node's settings would let ",
      lacks_passwords ? "everyone read and change all data without a login. Set `authenticator: "
                        "password`"
                      : "every role read and change all data. Set `authorizer: roles`",
      ". To open this cluster instead, run `tholos logins open` on one of its nodes that is up "
      "(docs/guides/security.md)")));
}

}  // namespace tholos::cluster
