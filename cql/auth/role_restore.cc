#include "cql/auth/role_restore.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/anonymous_role.h"
#include "cql/auth/role_store.h"
#include "cql/auth/service_levels.h"
#include "data/schema/staging.h"
#include "data/types/elements.h"

namespace tholos::cql::auth {
namespace {

class RoleRestore {
 public:
  RoleRestore(QueryProcessor& queries, const data::Schema& schema,
              std::function<void(std::string)> report)
      : store_(queries), schema_(schema), report_(std::move(report)) {}

  base::Task<absl::Status> Run() {
    if (schema_.FindTable("system_auth", data::StagingName("roles")) == nullptr)
      co_return absl::FailedPreconditionError(
          "the restore was cancelled, or does not include system_auth.roles");
    THOLOS_CO_RETURN_IF_ERROR(co_await store_.MakeTables(Soon()));
    THOLOS_CO_ASSIGN_OR_RETURN(const auto present, co_await store_.All(Soon()));
    for (const StoredRole& role : present)
      groups_[role.name] = {role.member_of.begin(), role.member_of.end()};
    THOLOS_CO_RETURN_IF_ERROR(co_await AddRoles());
    for (const char* column : {"salted_hash", "can_login", "is_superuser"})
      THOLOS_CO_RETURN_IF_ERROR(co_await TakeIfNewer(column));
    THOLOS_CO_RETURN_IF_ERROR(co_await AddMemberships());
    THOLOS_CO_RETURN_IF_ERROR(co_await AddPermissions());
    co_return co_await AddServiceLevels();
  }

 private:
  using Rows = RoleStore::Rows;

  static base::Deadline Soon() { return base::Loop::Current().clock().Now() + absl::Seconds(10); }

  static std::vector<std::string> TextsOf(const data::Value& set) {
    std::vector<std::string> texts;
    const auto type = data::DataType::Set(data::DataType(data::TypeId::kText), true);
    if (!set.has_value()) return texts;
    for (const std::string_view text : data::ElementsOf(type, *set)) texts.emplace_back(text);
    return texts;
  }

  // A cluster that began with the first release may have had only the table `roles`.
  base::Task<absl::StatusOr<Rows>> Staged(std::string table, std::string columns) {
    const std::string name = data::StagingName(table);
    if (schema_.FindTable("system_auth", name) == nullptr) co_return Rows();
    co_return co_await store_.Read(base::StrCat("SELECT ", columns, " FROM system_auth.", name), {},
                                   Soon());
  }

  base::Task<absl::Status> Write(std::string statement, std::vector<data::Value> values) {
    std::vector<BoundValue> bound(values.size());
    for (size_t i = 0; i < values.size(); ++i) bound[i].value = std::move(values[i]);
    std::vector<BatchItem> items;
    items.push_back(BatchItem::OfText(std::move(statement), std::move(bound)));
    return store_.Write(std::move(items), Soon());
  }

  base::Task<absl::Status> AddRoles() {
    THOLOS_CO_ASSIGN_OR_RETURN(const Rows limits,
                               co_await Staged("network_permissions", "role, dcs"));
    std::map<data::Value, std::vector<std::string>> datacenters;
    for (const auto& row : limits) datacenters[row[0]] = TextsOf(row[1]);
    THOLOS_CO_ASSIGN_OR_RETURN(
        const Rows roles,
        co_await Staged("roles",
                        "role, is_superuser, can_login, salted_hash, writetime(is_superuser), "
                        "writetime(can_login), writetime(salted_hash)"));
    for (const auto& row : roles) {
      const std::string name = row[0].value_or("");
      if (groups_.contains(name)) continue;
      if (name == "anonymous" && IsAnonymousDropped(schema_)) {
        report_(
            "note: the role anonymous stays dropped, because it admits clients without a login");
        continue;
      }
      const std::string yes = data::EncodeBoolean(true);
      // Unless it was dropped since, it keeps its timestamp, so that a newer backup can still bring a newer password.
      THOLOS_CO_RETURN_IF_ERROR(
          co_await store_.Alter(name, {.datacenters = datacenters[row[0]]}, Soon()));
      const data::Value changed =
          std::max({row[4], row[5], row[6], data::Value(data::EncodeBigint(1))});
      THOLOS_CO_RETURN_IF_ERROR(
          co_await Write("INSERT INTO system_auth.roles (role, is_superuser, can_login, "
                         "salted_hash) VALUES (?, ?, ?, ?) USING TIMESTAMP ?",
                         {row[0], row[1], row[2], row[3], changed}));
      THOLOS_CO_ASSIGN_OR_RETURN(const auto added, co_await store_.Find(name, Soon()));
      if (!added.has_value())
        THOLOS_CO_RETURN_IF_ERROR(co_await store_.Create(
            name, {row[1] == yes, row[2] == yes, row[3], datacenters[row[0]]}, Soon()));
      groups_.try_emplace(name);
      report_(base::StrCat("Role ", name, " is back", row[1] == yes ? ", as a superuser" : ""));
    }
    co_return absl::OkStatus();
  }

  // Timestamps are big-endian and positive, so their bytes compare as they do.
  base::Task<absl::Status> TakeIfNewer(std::string column) {
    const std::string columns = base::StrCat("writetime(", column, "), ", column, ", role");
    THOLOS_CO_ASSIGN_OR_RETURN(
        const Rows live,
        co_await store_.Read("SELECT " + columns + " FROM system_auth.roles", {}, Soon()));
    std::map<data::Value, std::pair<data::Value, data::Value>> present;
    for (const auto& row : live) present[row[2]] = {row[0], row[1]};
    THOLOS_CO_ASSIGN_OR_RETURN(const Rows staged, co_await Staged("roles", columns));
    for (const auto& row : staged) {
      const auto own = present.find(row[2]);
      if (own == present.end() || own->second.first >= row[0] || own->second.second == row[1])
        continue;
      THOLOS_CO_RETURN_IF_ERROR(co_await Write(
          "UPDATE system_auth.roles USING TIMESTAMP ? SET " + column + " = ? WHERE role = ?", row));
      report_(base::StrCat("Role ", row[2].value_or(""), " gets the ",
                           column == "salted_hash" ? "password" : column,
                           " of the backup, which was set later"));
    }
    co_return absl::OkStatus();
  }

  std::set<std::string> WithAllItsGroups(const std::string& role) const {
    std::set<std::string> all;
    for (std::vector<std::string> open = {role}; !open.empty();) {
      const auto next = groups_.find(open.back());
      open.pop_back();
      if (next != groups_.end() && all.insert(next->first).second)
        open.insert(open.end(), next->second.begin(), next->second.end());
    }
    return all;
  }

  base::Task<absl::Status> AddMemberships() {
    THOLOS_CO_ASSIGN_OR_RETURN(const Rows rows, co_await Staged("role_members", "role, member"));
    for (const auto& row : rows) {
      const std::string role = row[0].value_or("");
      const std::string member = row[1].value_or("");
      if (!groups_.contains(role) || !groups_.contains(member) || groups_[member].contains(role))
        continue;
      if (WithAllItsGroups(role).contains(member)) {
        report_(base::StrCat("warning: ", role, " is not granted to ", member,
                             ", because it is a member of that role now"));
        continue;
      }
      THOLOS_CO_RETURN_IF_ERROR(
          co_await store_.SetMember(role, member, /*is_member=*/true, Soon()));
      groups_[member].insert(role);
      report_(base::StrCat("Role ", member, " is a member of ", role, " again"));
    }
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> AddPermissions() {
    const std::string columns = "permissions, role, resource";
    THOLOS_CO_ASSIGN_OR_RETURN(
        const Rows live,
        co_await store_.Read("SELECT " + columns + " FROM system_auth.role_permissions", {},
                             Soon()));
    std::map<std::pair<data::Value, data::Value>, data::Value> present;
    for (const auto& row : live) present[{row[1], row[2]}] = row[0];
    THOLOS_CO_ASSIGN_OR_RETURN(const Rows staged, co_await Staged("role_permissions", columns));
    for (const auto& row : staged) {
      std::vector<std::string> missing = TextsOf(row[0]);
      for (const std::string& permission : TextsOf(present[{row[1], row[2]}]))
        std::erase(missing, permission);
      const std::string role = row[1].value_or("");
      if (missing.empty() || !groups_.contains(role)) continue;
      THOLOS_CO_RETURN_IF_ERROR(
          co_await Write("UPDATE system_auth.role_permissions SET permissions = permissions + ? "
                         "WHERE role = ? AND resource = ?",
                         row));
      report_(base::StrCat("Role ", role, " has ", absl::StrJoin(missing, ", "), " on ",
                           row[2].value_or(""), " again"));
    }
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> AddServiceLevels() {
    THOLOS_CO_ASSIGN_OR_RETURN(const Rows staged,
                               co_await Staged("service_levels", ServiceLevelStore::kColumns));
    if (staged.empty()) co_return absl::OkStatus();
    ServiceLevelStore levels(store_, schema_, Soon() + absl::Minutes(10));
    THOLOS_CO_RETURN_IF_ERROR(co_await levels.MakeTables());
    THOLOS_CO_ASSIGN_OR_RETURN(const auto present, co_await levels.Levels(std::nullopt));
    for (const auto& row : staged) {
      const std::string name = row[0].value_or("");
      if (std::ranges::count(present, name, &ServiceLevel::name) > 0) continue;
      THOLOS_CO_RETURN_IF_ERROR(co_await levels.Set(
          name, {{"timeout", row[1]}, {"workload_type", row[2]}, {"shares", row[3]}}));
      report_(base::StrCat("Service level ", name, " is back"));
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const auto attached, co_await levels.Attached(std::nullopt));
    THOLOS_CO_ASSIGN_OR_RETURN(const Rows rows,
                               co_await Staged("role_service_levels", "role, service_level"));
    for (const auto& row : rows) {
      const std::string role = row[0].value_or("");
      if (attached.contains(role) || !groups_.contains(role)) continue;
      THOLOS_CO_RETURN_IF_ERROR(co_await levels.Attach(role, row[1].value_or("")));
      report_(
          base::StrCat("Role ", role, " has the service level ", row[1].value_or(""), " again"));
    }
    co_return absl::OkStatus();
  }

  RoleStore store_;
  const data::Schema& schema_;
  const std::function<void(std::string)> report_;
  std::map<std::string, std::set<std::string>>
      groups_;  // For each role of the cluster, those that it is a member of.
};

}  // namespace

base::Task<absl::Status> RestoreStagedRoles(QueryProcessor& queries, ring::ClusterState::Ptr state,
                                            std::function<void(std::string)> report) {
  RoleRestore restore(queries, state->schema(), std::move(report));
  co_return co_await restore.Run();
}

}  // namespace tholos::cql::auth
