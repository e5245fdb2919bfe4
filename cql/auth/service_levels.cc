#include "cql/auth/service_levels.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "data/types/duration.h"

namespace tholos::cql::auth {
namespace {

BatchItem LevelWrite(std::string text, std::vector<data::Value> values) {
  std::vector<BoundValue> bound(values.size());
  for (size_t i = 0; i < values.size(); ++i) bound[i].value = std::move(values[i]);
  return BatchItem::OfText(std::move(text), std::move(bound));
}

BatchItem Detachment(std::string role) {
  return LevelWrite("DELETE FROM system_auth.role_service_levels WHERE role = ?",
                    {std::move(role)});
}

}  // namespace

ServiceLevel ServiceLevel::FromRow(const std::vector<data::Value>& row) {
  ServiceLevel level{.name = row[0].value_or("")};
  const auto length = data::DecodeDuration(row[1].value_or(""));
  if (length.ok() && length->nanos > 0 && length->days == 0 && length->months == 0)
    level.timeout = absl::Nanoseconds(length->nanos);
  if (row[2] == "interactive") level.workload = Workload::kInteractive;
  if (row[2] == "batch") level.workload = Workload::kBatch;
  const std::string bytes = row[3].value_or("");
  const int32_t number = bytes.size() == sizeof(int32_t) ? data::DecodeInt(bytes) : 0;
  if (number > 0 && number < level.shares) level.shares = static_cast<uint16_t>(number);
  return level;
}

std::vector<data::Value> ServiceLevel::ToRow() const {
  std::vector<data::Value> row = {name, std::nullopt, std::nullopt, data::EncodeInt(shares)};
  if (timeout != absl::InfiniteDuration())
    row[1] = data::EncodeDuration({.nanos = absl::ToInt64Nanoseconds(timeout)});
  if (workload != Workload::kUnspecified)
    row[2] = workload == Workload::kBatch ? "batch" : "interactive";
  return row;
}

void ServiceLevel::Merge(const ServiceLevel& other) {
  timeout = std::min(timeout, other.timeout);
  workload = std::max(workload, other.workload);
  shares = std::min(shares, other.shares);
}

base::Task<absl::Status> ServiceLevelStore::MakeTables() {
  if (has_tables_) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(co_await roles_.MakeTables(deadline_));
  THOLOS_CO_RETURN_IF_ERROR(
      co_await roles_.MakeTable("service_levels (service_level text PRIMARY KEY, timeout duration, "
                                "workload_type text, shares int)",
                                deadline_));
  THOLOS_CO_RETURN_IF_ERROR(co_await roles_.MakeTable(
      "role_service_levels (role text PRIMARY KEY, service_level text)", deadline_));
  has_tables_ = true;
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<RoleStore::Rows>> ServiceLevelStore::Select(
    std::string query, std::string key_column, std::optional<std::string> key) {
  if (!has_tables_) co_return RoleStore::Rows();
  std::vector<std::string> values;
  if (key.has_value()) {
    base::StrAppend(&query, " WHERE ", key_column, " = ?");
    values.push_back(*std::move(key));
  }
  co_return co_await roles_.Read(std::move(query), std::move(values), deadline_);
}

base::Task<absl::StatusOr<std::vector<ServiceLevel>>> ServiceLevelStore::Levels(
    std::optional<std::string> name) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const RoleStore::Rows rows,
      co_await Select(base::StrCat("SELECT ", kColumns, " FROM system_auth.service_levels"),
                      "service_level", std::move(name)));
  std::vector<ServiceLevel> levels(rows.size());
  std::ranges::transform(rows, levels.begin(), ServiceLevel::FromRow);
  std::ranges::sort(levels, {}, &ServiceLevel::name);
  co_return levels;
}

base::Task<absl::StatusOr<ServiceLevelStore::Attachments>> ServiceLevelStore::Attached(
    std::optional<std::string> role) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const RoleStore::Rows rows,
      co_await Select("SELECT role, service_level FROM system_auth.role_service_levels", "role",
                      std::move(role)));
  Attachments attached;
  for (const auto& row : rows)
    if (std::string name = row[1].value_or(""); !name.empty())
      attached[row[0].value_or("")] = std::move(name);
  co_return attached;
}

base::Task<absl::StatusOr<ServiceLevel>> ServiceLevelStore::LevelOf(std::string role) {
  THOLOS_CO_ASSIGN_OR_RETURN(const Attachments attached, co_await Attached(std::move(role)));
  if (attached.empty()) co_return ServiceLevel();
  THOLOS_CO_ASSIGN_OR_RETURN(const auto levels, co_await Levels(attached.begin()->second));
  co_return levels.empty() ? ServiceLevel() : levels[0];
}

base::Task<absl::Status> ServiceLevelStore::Set(std::string name,
                                                std::map<std::string, data::Value> options) {
  std::string columns = "service_level";
  std::string markers = "?";
  std::vector<data::Value> values = {std::move(name)};
  for (auto& [column, value] : options) {
    base::StrAppend(&columns, ", ", column);
    markers += ", ?";
    values.push_back(std::move(value));
  }
  return roles_.Write({LevelWrite(base::StrCat("INSERT INTO system_auth.service_levels (", columns,
                                               ") VALUES (", markers, ")"),
                                  std::move(values))},
                      deadline_);
}

base::Task<absl::Status> ServiceLevelStore::Drop(std::string name) {
  THOLOS_CO_ASSIGN_OR_RETURN(const Attachments attached, co_await Attached(std::nullopt));
  std::vector<BatchItem> items = {
      LevelWrite("DELETE FROM system_auth.service_levels WHERE service_level = ?", {name})};
  for (const auto& [role, level] : attached)
    if (level == name) items.push_back(Detachment(role));
  co_return co_await roles_.Write(std::move(items), deadline_);
}

base::Task<absl::Status> ServiceLevelStore::Attach(std::string role, std::string name) {
  return roles_.Write(
      {LevelWrite("INSERT INTO system_auth.role_service_levels (role, service_level) VALUES (?, ?)",
                  {std::move(role), std::move(name)})},
      deadline_);
}

base::Task<absl::Status> ServiceLevelStore::Detach(std::string role) {
  if (!has_tables_) return base::Task<absl::Status>::Ready(absl::OkStatus());
  return roles_.Write({Detachment(std::move(role))}, deadline_);
}

}  // namespace tholos::cql::auth
