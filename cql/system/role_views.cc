// The tables of system_auth, which show the book of roles. Stored tables of these names go before them (auth/role_tables.h).
#include "cql/auth/role_rows.h"
#include "cql/auth/roles.h"
#include "cql/system/row_collector.h"

namespace tholos::cql {

std::vector<SystemTablePtr> RoleViews() {
  const auto table = [](std::string_view name, size_t clustering,
                        std::initializer_list<SystemColumn> columns) {
    return MakeSystemTable(cluster::kRolesKeyspace, name, Readers::kGranted,
                           {.partition = 1, .clustering = clustering}, columns);
  };
  return {table("network_permissions", 0, {{"role", "text"}, {"dcs", "frozen<set<text>>"}}),
          table("resource_role_permissons_index", 1, {{"resource", "text"}, {"role", "text"}}),
          table("role_members", 1, {{"role", "text"}, {"member", "text"}}),
          table("role_permissions", 1,
                {{"role", "text"}, {"resource", "text"}, {"permissions", "frozen<set<text>>"}}),
          table("role_service_levels", 0, {{"role", "text"}, {"service_level", "text"}}),
          table("roles", 0,
                {{"role", "text"},
                 {"can_login", "boolean"},
                 {"is_superuser", "boolean"},
                 {"member_of", "frozen<set<text>>"},
                 {"salted_hash", "text"}}),
          table("service_levels", 0,
                {{"service_level", "text"},
                 {"shares", "int"},
                 {"timeout", "duration"},
                 {"workload_type", "text"}})};
}

void AddRoleRows(const Request& request, const std::optional<data::DecoratedKey>& key,
                 RowCollector* out) {
  const auth::RoleBook::Ptr book = request.services->roles->book();
  if (book == nullptr) return;
  auth::ForEachRoleRow(*book, out->table().name,
                       key.has_value() ? std::optional(key->key) : std::nullopt,
                       [out](const auth::RoleRow& row) { out->Add(row); });
}

}  // namespace tholos::cql
