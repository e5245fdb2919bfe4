#include "cql/auth/role_store.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/clock.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/rows.h"
#include "data/types/elements.h"

namespace tholos::cql::auth {
namespace {

constexpr uint32_t kPageRows = 1000;
constexpr absl::Duration kRemoteReadTime = absl::Milliseconds(300);

constexpr std::string_view kDefinitions[] = {
    "CREATE KEYSPACE IF NOT EXISTS system_auth WITH replication = "
    "{'class': 'SimpleStrategy', 'replication_factor': 3}",
    // The comment is kRolesComment (anonymous_role.h).
    "CREATE TABLE IF NOT EXISTS system_auth.roles (role text PRIMARY KEY, can_login boolean, "
    "is_superuser boolean, member_of set<text>, salted_hash text) "
    "WITH comment = 'role definitions'",
    "CREATE TABLE IF NOT EXISTS system_auth.role_members (role text, member text, "
    "PRIMARY KEY (role, member))",
    "CREATE TABLE IF NOT EXISTS system_auth.role_permissions (role text, resource text, "
    "permissions set<text>, PRIMARY KEY (role, resource))",
    "CREATE TABLE IF NOT EXISTS system_auth.network_permissions (role text PRIMARY KEY, "
    "dcs frozen<set<text>>)"};

// A table that an earlier release made lacks this column.
constexpr std::string_view kMissingColumn =
    "ALTER TABLE system_auth.roles ADD IF NOT EXISTS member_of set<text>";

const data::DataType& TextSet() {
  static const auto& type =
      *new data::DataType(data::DataType::Set(data::DataType(data::TypeId::kText), true));
  return type;
}

std::string EncodeTexts(const std::vector<std::string>& texts) {
  return data::EncodeSet(TextSet(), {texts.begin(), texts.end()});
}

std::vector<std::string> DecodeTexts(const data::Value& value) {
  std::vector<std::string> texts;
  if (!value) return texts;
  for (const std::string_view text : data::ElementsOf(TextSet(), *value)) texts.emplace_back(text);
  return texts;
}

std::string EncodePermissions(PermissionSet permissions) {
  std::vector<std::string> names;
  for (const Permission permission : permissions.List()) {
    names.emplace_back(PermissionName(permission));
  }
  return EncodeTexts(names);
}

bool IsTrue(const data::Value& value) { return value == std::string("\x01"); }

BatchItem Item(std::string text, std::vector<std::string> values) {
  std::vector<BoundValue> bound(values.size());
  for (size_t i = 0; i < values.size(); ++i) bound[i].value = std::move(values[i]);
  return BatchItem::OfText(std::move(text), std::move(bound));
}

void SetDatacenters(const std::string& role, const std::vector<std::string>& datacenters,
                    std::vector<BatchItem>* items) {
  if (datacenters.empty()) {
    items->push_back(Item("DELETE FROM system_auth.network_permissions WHERE role = ?", {role}));
  } else {
    items->push_back(Item("INSERT INTO system_auth.network_permissions (role, dcs) VALUES (?, ?)",
                          {role, EncodeTexts(datacenters)}));
  }
}

}  // namespace

base::Task<absl::Status> RoleStore::MakeTables(base::Deadline deadline) {
  QueryOptions options;
  options.who = Identity::Node();
  options.deadline = deadline;
  for (const std::string_view definition : kDefinitions) {
    const auto made = co_await queries_.Execute(std::string(definition), options);
    if (!made.ok()) co_return made.status();
  }
  const auto roles = co_await queries_.Prepare("SELECT * FROM system_auth.roles", {});
  if (!roles.ok()) co_return roles.status();
  const auto is_there = [](const ResultColumn& column) { return column.name == "member_of"; };
  if (std::ranges::any_of(roles->result_columns, is_there)) co_return absl::OkStatus();
  co_return (co_await queries_.Execute(std::string(kMissingColumn), options)).status();
}

base::Task<absl::Status> RoleStore::MakeTable(std::string definition, base::Deadline deadline) {
  co_return (co_await queries_.Execute("CREATE TABLE IF NOT EXISTS system_auth." + definition,
                                       {.deadline = deadline, .who = Identity::Node()}))
      .status();
}

base::Task<absl::StatusOr<RoleStore::Rows>> RoleStore::Read(std::string query,
                                                            std::vector<std::string> values,
                                                            base::Deadline deadline) {
  using coordinator::ConsistencyLevel;
  QueryOptions options;
  options.who = Identity::Node();
  options.deadline = deadline;
  options.page_size = kPageRows;
  options.consistency = reads_at_;
  Rows rows;
  while (true) {
    options.values.resize(values.size());
    for (size_t i = 0; i < values.size(); ++i) options.values[i].value = values[i];
    // Without a local quorum, a slow link must leave time for the read at ONE.
    const bool is_fallback =
        options.consistency == ConsistencyLevel::kQuorum && reads_at_ != ConsistencyLevel::kQuorum;
    options.deadline =
        is_fallback ? std::min(deadline, base::Loop::Current().clock().Now() + kRemoteReadTime)
                    : deadline;
    auto page = co_await queries_.Execute(query, options);
    if (is_fallback && page.ok() && !options.paging_state.empty() &&
        std::get<RowsResult>(page->result).paging_state == options.paging_state)
      page = absl::DeadlineExceededError("");
    if (!page.ok() && options.consistency != ConsistencyLevel::kOne) {
      options.consistency = options.consistency == ConsistencyLevel::kQuorum
                                ? ConsistencyLevel::kOne
                                : ConsistencyLevel::kQuorum;
      continue;
    }
    if (!page.ok()) co_return page.status();
    const auto& result = std::get<RowsResult>(page->result);
    for (auto& row : DecodeRows(result)) rows.push_back(std::move(row));
    if (result.paging_state.empty()) co_return rows;
    // Once the time is over, pages end where they begin.
    if (result.paging_state == options.paging_state)
      co_return absl::DeadlineExceededError("the tables of roles could not be read in time");
    options.paging_state = result.paging_state;
  }
}

base::Task<absl::Status> RoleStore::Write(std::vector<BatchItem> items, base::Deadline deadline) {
  QueryOptions options;
  options.who = Identity::Node();
  options.deadline = deadline;
  absl::Status written;
  std::optional<base::RequestError> error;
  for (const auto level :
       {coordinator::ConsistencyLevel::kEachQuorum, coordinator::ConsistencyLevel::kQuorum}) {
    options.consistency = level;
    written = (co_await queries_.ExecuteBatch(BatchType::kLogged, items, options)).status();
    error = base::GetRequestError(written);
    if (!error || error->kind != base::RequestErrorKind::kUnavailable) co_return written;
  }
  // A cluster of fewer nodes than copies has no quorum of these; its nodes are enough if all are there.
  THOLOS_CO_ASSIGN_OR_RETURN(const Rows others,
                             co_await Read("SELECT peer FROM system.peers", {}, deadline));
  if (error->alive < others.size() + 1) co_return written;
  options.consistency = coordinator::ConsistencyLevel::kOne;
  co_return (
      co_await queries_.ExecuteBatch(BatchType::kLogged, std::move(items), std::move(options)))
      .status();
}

// ---- reading ----

namespace {

StoredRole ToRole(const std::vector<data::Value>& row) {
  return {.name = row[0].value_or(""),
          .is_superuser = IsTrue(row[1]),
          .can_login = IsTrue(row[2]),
          .member_of = DecodeTexts(row[3]),
          .login_granted = row[4].has_value() ? data::DecodeBigint(*row[4]) : 0};
}

}  // namespace

base::Task<absl::StatusOr<std::optional<StoredRole>>> RoleStore::Find(std::string role,
                                                                      base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const Rows rows,
      co_await Read("SELECT role, is_superuser, can_login, member_of, writetime(can_login) FROM "
                    "system_auth.roles WHERE role = ?",
                    {role}, deadline));
  if (rows.empty()) co_return std::optional<StoredRole>();
  StoredRole found = ToRole(rows[0]);
  THOLOS_CO_ASSIGN_OR_RETURN(
      const Rows limits,
      co_await Read("SELECT dcs FROM system_auth.network_permissions WHERE role = ?", {role},
                    deadline));
  if (!limits.empty()) found.datacenters = DecodeTexts(limits[0][0]);
  co_return std::optional<StoredRole>(std::move(found));
}

base::Task<absl::StatusOr<std::vector<StoredRole>>> RoleStore::All(base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(const Rows rows,
                             co_await Read("SELECT role, is_superuser, can_login, member_of, "
                                           "writetime(can_login) FROM system_auth.roles",
                                           {}, deadline));
  THOLOS_CO_ASSIGN_OR_RETURN(
      const Rows limits,
      co_await Read("SELECT role, dcs FROM system_auth.network_permissions", {}, deadline));
  std::map<std::string, StoredRole> roles;
  for (const auto& row : rows) roles.emplace(*row[0], ToRole(row));
  for (const auto& row : limits) {
    const auto role = roles.find(*row[0]);
    if (role != roles.end()) role->second.datacenters = DecodeTexts(row[1]);
  }
  std::vector<StoredRole> all;
  for (auto& [name, role] : roles) all.push_back(std::move(role));
  co_return all;
}

base::Task<absl::StatusOr<std::vector<StoredPermissions>>> RoleStore::Permissions(
    std::optional<std::string> role, base::Deadline deadline) {
  std::string query = "SELECT role, resource, permissions FROM system_auth.role_permissions";
  std::vector<std::string> values;
  if (role) {
    query += " WHERE role = ?";
    values.push_back(*role);
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const Rows rows,
                             co_await Read(std::move(query), std::move(values), deadline));
  std::vector<StoredPermissions> all;
  for (const auto& row : rows) {
    StoredPermissions stored{*row[0], *row[1], {}};
    for (const std::string& name : DecodeTexts(row[2])) {
      if (const auto permission = PermissionFromName(name)) stored.permissions.Add(*permission);
    }
    if (!stored.permissions.empty()) all.push_back(std::move(stored));
  }
  std::ranges::sort(all, {}, [](const StoredPermissions& stored) {
    return std::pair<std::string_view, std::string_view>(stored.role, stored.resource);
  });
  co_return all;
}

// ---- writing ----

base::Task<absl::Status> RoleStore::Create(std::string role, RoleChange change,
                                           base::Deadline deadline) {
  std::vector<BatchItem> items;
  items.push_back(Item("DELETE FROM system_auth.role_permissions WHERE role = ?", {role}));
  SetDatacenters(role, change.datacenters.value_or(std::vector<std::string>()), &items);
  items.push_back(Item(
      "INSERT INTO system_auth.roles (role, is_superuser, can_login, salted_hash) VALUES (?, ?, "
      "?, ?)",
      {role, data::EncodeBoolean(change.is_superuser.value_or(false)),
       data::EncodeBoolean(change.can_login.value_or(false)), ""}));
  items.back().values.back().value = change.salted_hash;
  return Write(std::move(items), deadline);
}

base::Task<absl::Status> RoleStore::CreateSuperuserUnlessDropped(std::string role,
                                                                 base::Deadline deadline) {
  std::vector<BatchItem> items;
  items.push_back(
      Item("INSERT INTO system_auth.roles (role, is_superuser, can_login) VALUES (?, true, false) "
           "USING TIMESTAMP 1",
           {std::move(role)}));
  return Write(std::move(items), deadline);
}

base::Task<absl::Status> RoleStore::Alter(std::string role, RoleChange change,
                                          base::Deadline deadline) {
  std::vector<BatchItem> items;
  std::string columns;
  std::vector<std::string> values;
  const auto set = [&](std::string_view column, std::string value) {
    base::StrAppend(&columns, columns.empty() ? "" : ", ", column, " = ?");
    values.push_back(std::move(value));
  };
  if (change.is_superuser) set("is_superuser", data::EncodeBoolean(*change.is_superuser));
  if (change.login_granted) {
    items.push_back(
        Item("UPDATE system_auth.roles USING TIMESTAMP ? SET can_login = true WHERE role = ?",
             {data::EncodeBigint(*change.login_granted), role}));
  } else if (change.can_login) {
    set("can_login", data::EncodeBoolean(*change.can_login));
  }
  if (change.salted_hash) set("salted_hash", *change.salted_hash);
  if (!values.empty()) {
    values.push_back(role);
    items.push_back(Item(base::StrCat("UPDATE system_auth.roles SET ", columns, " WHERE role = ?"),
                         std::move(values)));
  }
  if (change.datacenters) SetDatacenters(role, *change.datacenters, &items);
  return Write(std::move(items), deadline);
}

base::Task<absl::Status> RoleStore::Drop(StoredRole role, base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const Rows members,
      co_await Read("SELECT member FROM system_auth.role_members WHERE role = ?", {role.name},
                    deadline));
  THOLOS_CO_ASSIGN_OR_RETURN(std::vector<BatchItem> items,
                             co_await RevocationsOn(Resource::Role(role.name), deadline));
  for (const auto& row : members) {
    items.push_back(Item("UPDATE system_auth.roles SET member_of = member_of - ? WHERE role = ?",
                         {EncodeTexts({role.name}), *row[0]}));
  }
  for (const std::string& group : role.member_of) {
    items.push_back(Item("DELETE FROM system_auth.role_members WHERE role = ? AND member = ?",
                         {group, role.name}));
  }
  for (const std::string_view table :
       {"role_members", "role_permissions", "network_permissions", "roles"}) {
    items.push_back(
        Item(base::StrCat("DELETE FROM system_auth.", table, " WHERE role = ?"), {role.name}));
  }
  co_return co_await Write(std::move(items), deadline);
}

base::Task<absl::Status> RoleStore::SetMember(std::string role, std::string member, bool is_member,
                                              base::Deadline deadline) {
  std::vector<BatchItem> items;
  items.push_back(Item(base::StrCat("UPDATE system_auth.roles SET member_of = member_of ",
                                    is_member ? "+" : "-", " ? WHERE role = ?"),
                       {EncodeTexts({role}), member}));
  items.push_back(Item(is_member
                           ? "INSERT INTO system_auth.role_members (role, member) VALUES (?, ?)"
                           : "DELETE FROM system_auth.role_members WHERE role = ? AND member = ?",
                       {role, member}));
  return Write(std::move(items), deadline);
}

base::Task<absl::Status> RoleStore::SetPermissions(std::string role,
                                                   std::vector<Resource> resources,
                                                   PermissionSet permissions, bool granted,
                                                   base::Deadline deadline) {
  std::vector<BatchItem> items;
  for (const Resource& resource : resources) {
    items.push_back(
        Item(base::StrCat("UPDATE system_auth.role_permissions SET permissions = permissions ",
                          granted ? "+" : "-", " ? WHERE role = ? AND resource = ?"),
             {EncodePermissions(permissions & resource.Applicable()), role, resource.Stored()}));
  }
  return Write(std::move(items), deadline);
}

base::Task<absl::StatusOr<std::vector<BatchItem>>> RoleStore::RevocationsOn(
    Resource resource, base::Deadline deadline) {
  const std::string stored = resource.Stored();
  const std::string below = stored + "/";
  THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<StoredPermissions> all,
                             co_await Permissions(std::nullopt, deadline));
  std::vector<BatchItem> items;
  for (const StoredPermissions& each : all) {
    const bool is_below =
        resource.kind != Resource::Kind::kRole && each.resource.starts_with(below);
    if (each.resource != stored && !is_below) continue;
    items.push_back(Item("DELETE FROM system_auth.role_permissions WHERE role = ? AND resource = ?",
                         {each.role, each.resource}));
  }
  co_return items;
}

base::Task<absl::Status> RoleStore::RevokeAllOn(Resource resource, base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(std::vector<BatchItem> items,
                             co_await RevocationsOn(std::move(resource), deadline));
  if (items.empty()) co_return absl::OkStatus();
  co_return co_await Write(std::move(items), deadline);
}

}  // namespace tholos::cql::auth
