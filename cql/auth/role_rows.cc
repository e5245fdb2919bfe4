#include "cql/auth/role_rows.h"

#include "cql/auth/permission.h"
#include "data/types/duration.h"
#include "data/types/elements.h"

namespace tholos::cql::auth {
namespace {

using Workload = cluster::ServiceLevel::Workload;

std::string EncodeNames(const std::vector<std::string>& names) {
  static const auto& type =
      *new data::DataType(data::DataType::Set(data::DataType(data::TypeId::kText), true));
  return data::EncodeSet(type, {names.begin(), names.end()});
}

void VisitRowsOfRole(const std::string& name, const cluster::Role& role, std::string_view table,
                     absl::FunctionRef<void(const RoleRow&)> visit) {
  if (table == "roles") {
    RoleRow row = {{"role", name},
                   {"can_login", data::EncodeBoolean(role.can_login.value)},
                   {"is_superuser", data::EncodeBoolean(role.is_superuser.value)}};
    if (!role.member_of.empty()) row["member_of"] = EncodeNames(role.member_of);
    if (!role.salted_hash.value.empty()) row["salted_hash"] = role.salted_hash.value;
    visit(row);
  } else if (table == "role_members") {
    for (const std::string& group : role.member_of) visit({{"role", group}, {"member", name}});
  } else if (table == "role_permissions") {
    role.grants.ForEach([&](const std::string& resource, uint32_t bits) {
      std::vector<std::string> names;
      for (const Permission permission : PermissionSet::OfBits(bits).List())
        names.emplace_back(PermissionName(permission));
      visit({{"role", name}, {"resource", resource}, {"permissions", EncodeNames(names)}});
    });
  } else if (table == "network_permissions" && !role.datacenters.empty()) {
    visit({{"role", name}, {"dcs", EncodeNames(role.datacenters)}});
  } else if (table == "role_service_levels" && !role.service_level.empty()) {
    visit({{"role", name}, {"service_level", role.service_level}});
  }
}

}  // namespace

void ForEachRoleRow(const cluster::RoleBook& book, std::string_view table,
                    const std::optional<std::string>& key,
                    absl::FunctionRef<void(const RoleRow&)> visit) {
  const std::string_view key_column = table == "service_levels" ? "service_level" : "role";
  const auto visit_if_selected = [&](const RoleRow& row) {
    if (!key.has_value() || row.at(key_column) == *key) visit(row);
  };
  if (table == "service_levels") {
    book.levels.ForEach([&](const std::string& name, const cluster::ServiceLevel& level) {
      RoleRow row = RowOfLevel(level);
      row[key_column] = name;
      visit_if_selected(row);
    });
    return;
  }
  // A membership is kept with the member, and its row with the group.
  book.roles.ForEach(
      [&](const std::string& name, const cluster::Role& role) {
        VisitRowsOfRole(name, role, table, visit_if_selected);
      },
      table == "role_members" ? "" : key.value_or(""));
}

RoleRow RowOfLevel(const cluster::ServiceLevel& level) {
  RoleRow row = {{"shares", data::EncodeInt(level.shares)}};
  if (level.timeout != absl::InfiniteDuration())
    row["timeout"] = data::EncodeDuration({.nanos = absl::ToInt64Nanoseconds(level.timeout)});
  if (level.workload != Workload::kUnspecified)
    row["workload_type"] = level.workload == Workload::kBatch ? "batch" : "interactive";
  return row;
}

cluster::ServiceLevel LevelOfRow(const RoleRow& row) {
  const auto value = [&row](std::string_view column) {
    return row.contains(column) ? row.at(column) : "";
  };
  cluster::ServiceLevel level;
  const auto length = data::DecodeDuration(value("timeout"));
  if (length.ok() && length->nanos > 0 && length->days == 0 && length->months == 0)
    level.timeout = absl::Nanoseconds(length->nanos);
  if (value("workload_type") == "interactive") level.workload = Workload::kInteractive;
  if (value("workload_type") == "batch") level.workload = Workload::kBatch;
  const std::string shares = value("shares");
  const int32_t number = shares.size() == sizeof(int32_t) ? data::DecodeInt(shares) : 0;
  if (number > 0 && number < level.shares) level.shares = static_cast<uint16_t>(number);
  return level;
}

}  // namespace tholos::cql::auth
