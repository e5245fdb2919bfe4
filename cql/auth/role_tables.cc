#include "cql/auth/role_tables.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/clock.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/rights.h"
#include "cql/auth/role_rows.h"
#include "cql/rows.h"
#include "data/schema/staging.h"
#include "data/types/elements.h"
#include "replica/decisions.h"

namespace tholos::cql::auth {
namespace {

using cluster::kRolesKeyspace;

constexpr absl::Duration kRolePageTime = absl::Seconds(2);
constexpr size_t kRoleWritesOfBatch = 100;
// Release 0.6 records the drop of the role `anonymous` in the comment of the table `roles`.
constexpr std::string_view kRolesComment = "role definitions";
constexpr std::string_view kAnonymousDroppedComment =
    "role definitions; the role anonymous was dropped";

struct RoleTable {
  std::string_view name;
  std::array<std::string_view, 2> key;  // The second column may be empty.
  std::string_view columns;
};
constexpr std::array<RoleTable, 6> kRoleTables = {
    {{"role_members", {"role", "member"}, "role text, member text"},
     {"role_permissions", {"role", "resource"}, "role text, resource text, permissions set<text>"},
     {"network_permissions", {"role"}, "role text, dcs frozen<set<text>>"},
     {"service_levels",
      {"service_level"},
      "service_level text, timeout duration, workload_type text, shares int"},
     {"role_service_levels", {"role"}, "role text, service_level text"},
     {"roles",
      {"role"},
      "role text, can_login boolean, is_superuser boolean, member_of set<text>, salted_hash "
      "text"}}};

std::vector<std::string> NamesIn(const std::string& set) {
  const auto type = data::DataType::Set(data::DataType(data::TypeId::kText), true);
  std::vector<std::string> names;
  if (set.empty()) return names;
  for (const std::string_view name : data::ElementsOf(type, set)) names.emplace_back(name);
  return names;
}

class RoleTableReader {
 public:
  RoleTableReader(QueryProcessor& queries, data::Schema::Ptr schema,
                  coordinator::ConsistencyLevel level, bool staged)
      : queries_(queries), schema_(std::move(schema)), level_(level), staged_(staged) {}

  base::Task<absl::StatusOr<RoleBook::Ptr>> Read() {
    THOLOS_CO_RETURN_IF_ERROR(co_await ReadRoles());
    THOLOS_CO_RETURN_IF_ERROR(co_await Scan("service_levels", "*", [this](RoleRow& row) {
      book_.Apply(cluster::PutLevel{row["service_level"], LevelOfRow(row)});
    }));
    THOLOS_CO_RETURN_IF_ERROR(co_await Scan("role_service_levels", "*", [this](RoleRow& row) {
      if (roles_.contains(row["role"]) && book_.levels.Find(row["service_level"]) != nullptr)
        roles_[row["role"]].service_level = row["service_level"];
    }));
    THOLOS_CO_RETURN_IF_ERROR(co_await Scan("network_permissions", "*", [this](RoleRow& row) {
      if (roles_.contains(row["role"])) roles_[row["role"]].datacenters = NamesIn(row["dcs"]);
    }));
    for (auto& [name, role] : roles_) {
      std::erase_if(role.member_of, [this](const std::string& group) {
        return !roles_.contains(group) && !IsBuiltInRole(*RoleBook::Empty(), group);
      });
      book_.Apply(cluster::PutRole{name, role});
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await Scan("role_permissions", "*", [this](RoleRow& row) {
      PermissionSet granted;
      for (const std::string& name : NamesIn(row["permissions"]))
        if (const auto permission = PermissionFromName(name)) granted.Add(*permission);
      book_.Apply(cluster::SetGrant{row["role"], row["resource"], granted.bits()});
    }));
    co_return std::make_shared<const RoleBook>(std::move(book_));
  }

 private:
  std::shared_ptr<const data::TableSchema> Find(const std::string& table) const {
    return schema_->FindTable(kRolesKeyspace, staged_ ? data::StagingName(table) : table);
  }

  // The table of the first release lacks `member_of`.
  base::Task<absl::Status> ReadRoles() {
    const auto table = Find("roles");
    if (table == nullptr) co_return absl::OkStatus();
    const std::string columns = base::StrCat(
        "role, is_superuser, can_login, salted_hash, writetime(is_superuser) AS s, "
        "writetime(can_login) AS l, writetime(salted_hash) AS h",
        table->Find("member_of") == nullptr ? "" : ", member_of");
    THOLOS_CO_RETURN_IF_ERROR(co_await Scan("roles", columns, [this](RoleRow& row) {
      const auto micros = [&row](std::string_view of) {
        return row[of].empty() ? 0 : std::min(data::DecodeBigint(row[of]), INT64_MAX / 2);
      };
      const std::string yes = data::EncodeBoolean(true);
      roles_[row["role"]] = {.is_superuser = {row["is_superuser"] == yes, micros("s")},
                             .can_login = {row["can_login"] == yes, micros("l")},
                             .salted_hash = {row["salted_hash"], micros("h")},
                             .login_granted = micros("l"),
                             .member_of = NamesIn(row["member_of"])};
    }));
    if (table->comment == kAnonymousDroppedComment) roles_.erase(std::string(Identity::kAnonymous));
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> Scan(std::string name, std::string columns,
                                std::function<void(RoleRow&)> visit) {
    const auto table = Find(name);
    if (table == nullptr) co_return absl::OkStatus();
    const std::string query = base::StrCat("SELECT ", columns, " FROM ", table->QualifiedName());
    QueryOptions options{.consistency = level_, .page_size = 500, .who = Identity::Node()};
    do {
      options.deadline = base::Loop::Current().clock().Now() + kRolePageTime;
      THOLOS_CO_ASSIGN_OR_RETURN(const QueryResult page, co_await queries_.Execute(query, options));
      const auto& rows = std::get<RowsResult>(page.result);
      for (std::vector<data::Value>& values : DecodeRows(rows)) {
        RoleRow row;
        for (size_t i = 0; i < values.size(); ++i)
          row[(*rows.columns)[i].name] = std::move(values[i]).value_or("");
        visit(row);
      }
      // Once its time is over, a page ends where it began.
      if (!rows.paging_state.empty() && rows.paging_state == options.paging_state)
        co_return absl::DeadlineExceededError("the tables of roles could not be read in time");
      options.paging_state = rows.paging_state;
      co_await base::YieldIfDue();
    } while (!options.paging_state.empty());
    co_return absl::OkStatus();
  }

  QueryProcessor& queries_;
  const data::Schema::Ptr schema_;
  const coordinator::ConsistencyLevel level_;
  const bool staged_;
  std::map<std::string, cluster::Role> roles_;
  RoleBook book_;
};

using RowsByKey = std::map<std::array<std::string, 2>, RoleRow>;

RowsByKey RowsOfTable(const RoleBook& book, const RoleTable& table) {
  RowsByKey rows;
  ForEachRoleRow(book, table.name, std::nullopt, [&](const RoleRow& row) {
    rows[{row.at(table.key[0]), table.key[1].empty() ? "" : row.at(table.key[1])}] = row;
  });
  return rows;
}

BatchItem RowDeletion(const RoleTable& table, const RoleRow& row) {
  std::string text = base::StrCat("DELETE FROM system_auth.", table.name);
  std::vector<BoundValue> values;
  for (const std::string_view column : table.key) {
    if (column.empty()) continue;
    base::StrAppend(&text, values.empty() ? " WHERE " : " AND ", column, " = ?");
    values.push_back({.value = row.at(column)});
  }
  return BatchItem::OfText(std::move(text), std::move(values));
}

// A cell that stays keeps its write time, on which logins depend.
BatchItem RowChange(const RoleTable& table, const RoleRow& before, const RoleRow& after) {
  std::map<std::string, data::Value> cells;
  for (const auto& [column, value] : before)
    if (!after.contains(column)) cells[std::string(column)] = std::nullopt;
  for (const auto& [column, value] : after) {
    if (std::ranges::count(table.key, column) > 0 || !before.contains(column) ||
        before.at(column) != value)
      cells[std::string(column)] = value;
  }
  std::vector<std::string> names;
  std::vector<BoundValue> values;
  for (auto& [column, value] : cells) {
    names.push_back(column);
    values.push_back({.value = std::move(value)});
  }
  return BatchItem::OfText(
      base::StrCat("INSERT INTO system_auth.", table.name, " (", absl::StrJoin(names, ", "),
                   ") VALUES (", absl::StrJoin(std::vector<std::string>(names.size(), "?"), ", "),
                   ")"),
      std::move(values));
}

std::vector<std::string> MissingDefinitions(const data::Schema& schema, const RoleBook& before,
                                            const RoleBook& after) {
  std::vector<std::string> statements;
  if (schema.FindKeyspace(kRolesKeyspace) == nullptr)
    statements.emplace_back(
        "CREATE KEYSPACE IF NOT EXISTS system_auth WITH replication = "
        "{'class': 'SimpleStrategy', 'replication_factor': 3}");
  for (const RoleTable& table : kRoleTables) {
    if (schema.FindTable(kRolesKeyspace, table.name) != nullptr ||
        (table.name.ends_with("service_levels") && after.levels.empty()))
      continue;
    statements.push_back(base::StrCat(
        "CREATE TABLE IF NOT EXISTS system_auth.", table.name, " (", table.columns,
        ", PRIMARY KEY (", table.key[0], table.key[1].empty() ? "" : ", ", table.key[1], "))",
        table.name == "roles" ? base::StrCat(" WITH comment = '", kRolesComment, "'") : ""));
  }
  const auto roles = schema.FindTable(kRolesKeyspace, "roles");
  if (roles != nullptr && roles->Find("member_of") == nullptr)
    statements.emplace_back("ALTER TABLE system_auth.roles ADD IF NOT EXISTS member_of set<text>");
  if (const bool has_anonymous = after.roles.Find(Identity::kAnonymous) != nullptr;
      has_anonymous != (before.roles.Find(Identity::kAnonymous) != nullptr))
    statements.push_back(base::StrCat("ALTER TABLE system_auth.roles WITH comment = '",
                                      has_anonymous ? kRolesComment : kAnonymousDroppedComment,
                                      "'"));
  return statements;
}

}  // namespace

bool HasRoleTables(const data::Schema& schema) {
  return schema.FindTable(kRolesKeyspace, "roles") != nullptr;
}

absl::StatusOr<data::Schema> WithoutRoleTables(data::Schema schema, int64_t now_micros) {
  if (schema.FindKeyspace(kRolesKeyspace) == nullptr) return schema;
  const auto tables = schema.tables(kRolesKeyspace);
  const auto is_of_roles = [](const auto& table) {
    return std::ranges::count(kRoleTables, table->name, &RoleTable::name) > 0 ||
           table->name == replica::kDecisionsTable;
  };
  if (std::ranges::all_of(tables, is_of_roles))
    return schema.WithoutKeyspace(kRolesKeyspace, now_micros);
  for (const auto& table : tables) {
    if (!is_of_roles(table) || table->name == replica::kDecisionsTable) continue;
    THOLOS_ASSIGN_OR_RETURN(schema, schema.WithoutTable(kRolesKeyspace, table->name, now_micros));
  }
  return schema;
}

base::Task<absl::StatusOr<RoleBook::Ptr>> ReadRoleTables(QueryProcessor& queries,
                                                         data::Schema::Ptr schema,
                                                         coordinator::ConsistencyLevel level,
                                                         bool staged) {
  RoleTableReader reader(queries, std::move(schema), level, staged);
  co_return co_await reader.Read();
}

base::Task<absl::Status> WriteRoleTables(QueryProcessor& queries, data::Schema::Ptr schema,
                                         RoleBook::Ptr before, RoleBook::Ptr after,
                                         base::Deadline deadline) {
  QueryOptions options{.deadline = deadline, .who = Identity::Node()};
  for (const std::string& statement : MissingDefinitions(*schema, *before, *after))
    THOLOS_CO_RETURN_IF_ERROR((co_await queries.Execute(statement, options)).status());
  std::vector<BatchItem> items;
  for (const RoleTable& table : kRoleTables) {
    RowsByKey old_rows = RowsOfTable(*before, table);
    for (const auto& [key, row] : RowsOfTable(*after, table)) {
      const auto old = old_rows.extract(key);
      if (old.empty() || old.mapped() != row)
        items.push_back(RowChange(table, old.empty() ? RoleRow() : old.mapped(), row));
    }
    for (const auto& [key, row] : old_rows) items.push_back(RowDeletion(table, row));
  }
  for (auto next = items.begin(); next != items.end();) {
    const auto first =
        std::exchange(next, next + std::min<ptrdiff_t>(items.end() - next, kRoleWritesOfBatch));
    absl::Status written;
    for (const auto level :
         {coordinator::ConsistencyLevel::kEachQuorum, coordinator::ConsistencyLevel::kQuorum}) {
      options.consistency = level;
      written =
          (co_await queries.ExecuteBatch(BatchType::kLogged, {first, next}, options)).status();
      if (!absl::IsUnavailable(written)) break;
    }
    if (!written.ok()) co_return written;
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::cql::auth
