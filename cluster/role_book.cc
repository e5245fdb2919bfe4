#include "cluster/role_book.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "data/schema/views.h"

namespace tholos::cluster {
namespace {

// `change` gets a copy of each role that `is_affected` selects.
template <typename Select, typename Change>
bool ChangeRolesIf(RoleBook* book, const Select& is_affected, const Change& change) {
  const base::PersistentMap<Role> before = book->roles;
  before.ForEach([&](const std::string& name, const Role& role) {
    if (!is_affected(role)) return;
    Role changed = role;
    change(changed);
    book->roles.Set(name, std::move(changed));
  });
  return !book->roles.IsCopyOf(before);
}

void ApplyEdit(const PutRole& put, RoleBook* book) {
  Role role = put.role;
  const Role* const before = book->roles.Find(put.name);
  role.grants = before == nullptr ? base::PersistentMap<uint32_t>() : before->grants;
  book->latest_micros = std::max({book->latest_micros, role.login_granted, role.can_login.micros,
                                  role.is_superuser.micros, role.salted_hash.micros});
  book->roles.Set(put.name, std::move(role));
}

void ApplyEdit(const DropRole& drop, RoleBook* book) {
  const std::string resource = "roles/" + drop.name;
  book->roles.Erase(drop.name);
  ChangeRolesIf(
      book,
      [&](const Role& role) {
        return role.grants.Find(resource) != nullptr ||
               std::ranges::binary_search(role.member_of, drop.name);
      },
      [&](Role& role) {
        role.grants.Erase(resource);
        std::erase(role.member_of, drop.name);
      });
}

void ApplyEdit(const SetGrant& grant, RoleBook* book) {
  const Role* const before = book->roles.Find(grant.role);
  if (before == nullptr) return;
  Role role = *before;
  grant.permissions == 0 ? role.grants.Erase(grant.resource)
                         : role.grants.Set(grant.resource, grant.permissions);
  book->roles.Set(grant.role, std::move(role));
}

void ApplyEdit(const PutLevel& put, RoleBook* book) { book->levels.Set(put.name, put.level); }

void ApplyEdit(const DropLevel& drop, RoleBook* book) {
  book->levels.Erase(drop.name);
  ChangeRolesIf(
      book, [&](const Role& role) { return role.service_level == drop.name; },
      [](Role& role) { role.service_level.clear(); });
}

void ApplyEdit(const BeginMove& begin, RoleBook* book) {
  *book = {.epoch = book->epoch, .move = begin.id};
}

void ApplyEdit(const EndMove&, RoleBook* book) { book->in_log = true; }

}  // namespace

void ServiceLevel::Merge(const ServiceLevel& other) {
  timeout = std::min(timeout, other.timeout);
  workload = std::max(workload, other.workload);
  shares = std::min(shares, other.shares);
}

const RoleBook::Ptr& RoleBook::Empty() {
  static const auto& empty = *new Ptr(std::make_shared<const RoleBook>());
  return empty;
}

void RoleBook::Apply(const RoleEdit& edit) {
  std::visit([this](const auto& each) { ApplyEdit(each, this); }, edit);
}

// The tables of system_auth stay as virtual ones when the stored ones go.
bool RoleBook::ForgetDropped(const data::Schema& before, const data::Schema& after) {
  if (roles.empty()) return false;
  std::vector<std::string> names;
  std::vector<std::string> prefixes;
  const auto check = [&](const data::TableSchema& table) {
    if (table.keyspace != kRolesKeyspace && after.FindKeyspace(table.keyspace) != nullptr &&
        after.FindTable(table.keyspace, table.name) == nullptr &&
        after.FindView(table.keyspace, table.name) == nullptr)
      names.push_back(base::StrCat("data/", table.keyspace, "/", table.name));
  };
  for (const auto& table : before.tables()) check(*table);
  for (const auto& [id, view] : before.views()) check(*view->shown);
  for (const data::KeyspaceSchema* keyspace : before.keyspaces()) {
    if (keyspace->name == kRolesKeyspace || after.FindKeyspace(keyspace->name) != nullptr) continue;
    names.insert(names.end(), {"data/" + keyspace->name, "functions/" + keyspace->name});
    prefixes.push_back("data/" + keyspace->name + "/");
  }
  if (names.empty()) return false;
  std::vector<std::string> lost;
  const auto find_lost = [&](const Role& role) {
    lost.clear();
    for (const std::string& name : names)
      if (role.grants.Find(name) != nullptr) lost.push_back(name);
    for (const std::string& prefix : prefixes)
      role.grants.ForEach([&](const std::string& name, uint32_t) { lost.push_back(name); }, prefix);
    return !lost.empty();
  };
  return ChangeRolesIf(this, find_lost, [&](Role& role) {
    for (const std::string& name : lost) role.grants.Erase(name);
  });
}

RoleBook::Ptr RoleBookHolder::Get() const {
  const base::MutexLock lock(&mutex_);
  return book_;
}

// A node that gives up its log for that of an older cluster forgets its book.
void RoleBookHolder::SetFromLog(RoleBook::Ptr book) {
  const base::MutexLock lock(&mutex_);
  const bool had_log = book_ != nullptr && book_->in_log;
  if (book == book_ || (!book->in_log && !had_log)) return;
  book_ = book->in_log ? std::move(book) : nullptr;
  version_.fetch_add(1, std::memory_order_release);
}

void RoleBookHolder::SetFromTables(RoleBook::Ptr book) {
  const base::MutexLock lock(&mutex_);
  if (book_ != nullptr && book_->in_log) return;
  book_ = std::move(book);
  version_.fetch_add(1, std::memory_order_release);
}

}  // namespace tholos::cluster
