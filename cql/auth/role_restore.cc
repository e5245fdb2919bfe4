#include "cql/auth/role_restore.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/system_tables.h"

namespace tholos::cql::auth {
namespace {

using cluster::Role;

// Applying an entry holds shard 0 for some microseconds for each edit.
constexpr size_t kEditsOfEntry = 2000;

base::Deadline DeadlineOfEntry() { return base::Loop::Current().clock().Now() + absl::Seconds(10); }

// The next entry's worth of edits that a book needs to have all of a backup, each with its line of the report.
class RoleMerge {
 public:
  RoleMerge(RoleBook book, const RoleBook& backup, int64_t now_micros)
      : book_(std::move(book)), login_granted_(book_.NextMicros(now_micros)) {
    backup.levels.ForEach([this](const std::string& name, const cluster::ServiceLevel& level) {
      if (book_.levels.Find(name) == nullptr)
        Add(cluster::PutLevel{name, level}, base::StrCat("Service level ", name, " is back"));
    });
    backup.roles.ForEach(std::bind_front(&RoleMerge::AddRole, this));
    backup.roles.ForEach(std::bind_front(&RoleMerge::AddRelations, this));
  }

  cluster::RoleEdits edits;
  std::vector<std::string> lines;
  std::vector<std::string> notes;  // on what stays as it is

 private:
  bool is_full() const { return edits.size() >= kEditsOfEntry; }
  void Add(cluster::RoleEdit edit, std::string line) {
    if (is_full()) return;
    book_.Apply(edit);
    edits.push_back(std::move(edit));
    lines.push_back(std::move(line));
  }

  template <typename Value>
  void TakeIfNewer(const std::string& name, const Role& saved, cluster::Dated<Value> Role::* option,
                   std::string_view what) {
    Role role = *book_.roles.Find(name);
    if ((role.*option).micros >= (saved.*option).micros ||
        (role.*option).value == (saved.*option).value)
      return;
    const bool could_login = role.can_login.value;
    role.*option = saved.*option;
    if (role.can_login.value && !could_login) role.login_granted = login_granted_;
    Add(cluster::PutRole{name, std::move(role)},
        base::StrCat("Role ", name, " gets the ", what, " of the backup, which was set later"));
  }

  void AddRole(const std::string& name, const Role& saved) {
    if (book_.roles.Find(name) != nullptr) {
      TakeIfNewer(name, saved, &Role::salted_hash, "password");
      TakeIfNewer(name, saved, &Role::can_login, "can_login");
      TakeIfNewer(name, saved, &Role::is_superuser, "is_superuser");
    } else if (name == Identity::kAnonymous) {
      notes.emplace_back(
          "note: the role anonymous stays dropped, because it admits clients without a login");
    } else {
      Add(cluster::PutRole{name,
                           {saved.is_superuser,
                            saved.can_login,
                            saved.salted_hash,
                            login_granted_,
                            {},
                            saved.datacenters}},
          base::StrCat("Role ", name, " is back",
                       saved.is_superuser.value ? ", as a superuser" : ""));
    }
  }

  void AddMembership(const std::string& name, const std::string& group) {
    Role role = *book_.roles.Find(name);
    if (FindRole(book_, group) == nullptr || std::ranges::binary_search(role.member_of, group))
      return;
    if (Rights::Of(book_, group).roles.contains(name)) {
      notes.push_back(base::StrCat("warning: ", group, " is not granted to ", name,
                                   ", because it is a member of that role now"));
      return;
    }
    role.member_of.insert(std::ranges::upper_bound(role.member_of, group), group);
    Add(cluster::PutRole{name, std::move(role)},
        base::StrCat("Role ", name, " is a member of ", group, " again"));
  }

  void AddRelations(const std::string& name, const Role& saved) {
    if (is_full() || book_.roles.Find(name) == nullptr) return;
    for (const std::string& group : saved.member_of) AddMembership(name, group);
    if (Role role = *book_.roles.Find(name);
        role.service_level.empty() && !saved.service_level.empty()) {
      role.service_level = saved.service_level;
      Add(cluster::PutRole{name, std::move(role)},
          base::StrCat("Role ", name, " has the service level ", saved.service_level, " again"));
    }
    saved.grants.ForEach([&](const std::string& resource, uint32_t bits) {
      const PermissionSet present = GrantOf(*book_.roles.Find(name), resource);
      const PermissionSet missing = PermissionSet::OfBits(bits) - present;
      if (!missing.empty())
        Add(cluster::SetGrant{name, resource, (present | missing).bits()},
            base::StrCat("Role ", name, " has ", missing.Shown(), " on ", resource, " again"));
    });
  }

  RoleBook book_;
  const int64_t login_granted_;
};

bool IsOnMissingResource(const cluster::RoleEdit& edit, const data::Schema& schema) {
  const auto* const grant = std::get_if<cluster::SetGrant>(&edit);
  const auto resource = grant == nullptr ? std::nullopt : Resource::FromStored(grant->resource);
  return resource.has_value() && !ResourceExists(*resource, schema);
}

}  // namespace

base::Task<absl::Status> RestoreRoles(Roles& roles, RoleBook::Ptr backup,
                                      std::function<void(std::string)> report) {
  std::optional<RoleMerge> merge;
  const auto change = [&](const RoleBook& book, const data::Schema&, int64_t now_micros) {
    return merge.emplace(book, *backup, now_micros).edits;
  };
  do {
    THOLOS_CO_RETURN_IF_ERROR((co_await roles.Apply(change, DeadlineOfEntry())).status());
    std::ranges::for_each(merge->lines, report);
  } while (merge->edits.size() == kEditsOfEntry);
  std::ranges::for_each(merge->notes, report);
  co_return absl::OkStatus();
}

base::Task<absl::Status> MoveRolesIntoLog(cluster::RoleService& log, RoleBook::Ptr stored) {
  const auto id = static_cast<uint64_t>(base::Loop::Current().clock().WallMicros());
  cluster::RoleEdits all = {cluster::BeginMove{id}};
  stored->levels.ForEach([&all](const std::string& name, const cluster::ServiceLevel& level) {
    all.emplace_back(cluster::PutLevel{name, level});
  });
  stored->roles.ForEach([&all](const std::string& name, const Role& role) {
    all.emplace_back(cluster::PutRole{name, role});
    role.grants.ForEach([&](const std::string& resource, uint32_t bits) {
      all.emplace_back(cluster::SetGrant{name, resource, bits});
    });
  });
  all.emplace_back(cluster::EndMove{});
  for (size_t first = 0; first < all.size(); first += kEditsOfEntry) {
    const auto part = std::span(all).subspan(first, std::min(kEditsOfEntry, all.size() - first));
    const auto change = [&](const RoleBook& book, const data::Schema& schema,
                            int64_t) -> absl::StatusOr<cluster::RoleEdits> {
      if (book.in_log) return cluster::RoleEdits();
      if (first > 0 && book.move != id)
        return absl::UnavailableError("another node has begun to move the roles");
      cluster::RoleEdits edits(part.begin(), part.end());
      std::erase_if(edits,
                    [&schema](const auto& edit) { return IsOnMissingResource(edit, schema); });
      return edits;
    };
    THOLOS_CO_RETURN_IF_ERROR((co_await log.Apply(change, DeadlineOfEntry())).status());
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::cql::auth
