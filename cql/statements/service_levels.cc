// CREATE, ALTER, DROP, ATTACH, DETACH and LIST of service levels. The results have ScyllaDB's columns.
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "cql/auth/role_rows.h"
#include "cql/rows.h"
#include "cql/statements/role_plan.h"
#include "cql/statements/statements.h"
#include "cql/text.h"
#include "data/types/duration.h"

namespace tholos::cql {
namespace {

using LevelOptions = std::map<std::string, data::Value>;

absl::StatusOr<data::Value> LevelOptionValue(const std::string& name, const Literal& value) {
  if (name == "shares") {
    int32_t shares = 0;
    if (!absl::SimpleAtoi(value.text, &shares) || shares < 1 ||
        shares > base::WorkOwner::kSharesMax)
      return ErrorAt(value.position, "shares must be an integer from 1 to 1000");
    return data::Value(data::EncodeInt(shares));
  }
  if (name == "timeout") {
    const auto length = data::ParseDuration(value.text);
    if (!length.ok() || length->months != 0 || length->days != 0 || length->nanos < 1'000'000)
      return ErrorAt(value.position,
                     "timeout must be a duration of at least 1ms, without days or months");
    return data::Value(data::EncodeDuration(*length));
  }
  const std::string type = absl::AsciiStrToLower(value.text);
  if (type == "unspecified") return data::Value();
  if (type == "interactive" || type == "batch") return data::Value(type);
  return ErrorAt(value.position, "workload_type must be 'interactive', 'batch' or 'unspecified'");
}

// Returns whether the statement has anything to do.
absl::StatusOr<bool> CheckLevelNames(const ServiceLevelStatement& statement,
                                     const auth::RoleBook& book) {
  const std::string& role = statement.role.name;
  const std::string& level = statement.level.name;
  THOLOS_RETURN_IF_ERROR(CheckNotBuiltIn(book, role));
  if (!role.empty() && book.roles.Find(role) == nullptr)
    return base::InvalidRequest(base::StrCat("Role ", role, " doesn't exist"));
  const bool exists = book.levels.Find(level) != nullptr;
  if (level.empty() || exists != (statement.kind == ServiceLevelStatement::Kind::kCreate))
    return true;
  if (statement.conditional) return false;
  return base::InvalidRequest(
      base::StrCat("Service level ", level, exists ? " already exists" : " doesn't exist"));
}

class ChangeLevelPlan final : public RolePlan {
  using enum ServiceLevelStatement::Kind;

 public:
  ChangeLevelPlan(ServiceLevelStatement statement, LevelOptions options)
      : RolePlan("service_level",
                 {.superusers_only = "Only superusers can change or attach service levels"}),
        statement_(std::move(statement)),
        options_(std::move(options)) {}

 private:
  absl::StatusOr<cluster::RoleEdits> EditsOf(const Step& step) const override {
    THOLOS_ASSIGN_OR_RETURN(const bool has_work, CheckLevelNames(statement_, step.book));
    if (!has_work) return cluster::RoleEdits();
    const std::string& name = statement_.level.name;
    if (statement_.kind == kDrop) return cluster::RoleEdits{cluster::DropLevel{name}};
    if (statement_.kind == kAttach || statement_.kind == kDetach) {
      cluster::Role role = *step.book.roles.Find(statement_.role.name);
      role.service_level = statement_.kind == kAttach ? name : "";
      return cluster::RoleEdits{cluster::PutRole{statement_.role.name, std::move(role)}};
    }
    const cluster::ServiceLevel* const before = step.book.levels.Find(name);
    auth::RoleRow row = auth::RowOfLevel(before == nullptr ? cluster::ServiceLevel() : *before);
    for (const auto& [option, value] : options_) row[option] = value.value_or("");
    return cluster::RoleEdits{cluster::PutLevel{name, auth::LevelOfRow(row)}};
  }

  const ServiceLevelStatement statement_;
  const LevelOptions options_;
};

class ListLevelsPlan final : public Plan {
  using enum ServiceLevelStatement::Kind;

 public:
  explicit ListLevelsPlan(ServiceLevelStatement statement) : statement_(std::move(statement)) {
    const auto column = [](const char* name, data::TypeId type = data::TypeId::kText) {
      return ResultColumn{"system_auth", "service_levels", name, data::DataType(type)};
    };
    if (statement_.kind == kList)
      set_result_columns({column("service_level"), column("timeout", data::TypeId::kDuration),
                          column("workload_type"), column("shares", data::TypeId::kInt)});
    if (statement_.kind == kListAttached)
      set_result_columns({column("role"), column("service_level")});
    if (statement_.kind == kListEffective)
      set_result_columns(
          {column("service_level_option"), column("effective_service_level"), column("value")});
  }

  base::Task<absl::Status> Execute(Request& request) const override {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto book, co_await request.services->roles->Newest());
    THOLOS_CO_RETURN_IF_ERROR(CheckLevelNames(statement_, *book).status());
    RowsResult& rows = request.result.result.emplace<RowsResult>();
    rows.columns = shared_result_columns();
    statement_.kind == kListEffective ? ListEffective(*book, &rows) : ListTable(*book, &rows);
    co_return absl::OkStatus();
  }
  std::string_view kind() const override { return "list_service_levels"; }
  const auth::Needs& needs() const override { return needs_; }

 private:
  void ListTable(const auth::RoleBook& book, RowsResult* rows) const {
    const bool of_levels = statement_.kind == kList;
    const std::string& key = of_levels ? statement_.level.name : statement_.role.name;
    auth::ForEachRoleRow(
        book, of_levels ? "service_levels" : "role_service_levels",
        key.empty() ? std::nullopt : std::optional(key), [&](const auth::RoleRow& row) {
          std::vector<data::Value> values;
          for (const ResultColumn& column : result_columns())
            values.push_back(row.contains(column.name) ? data::Value(row.at(column.name))
                                                       : std::nullopt);
          AddRow(values, rows);
        });
  }

  void ListEffective(const auth::RoleBook& book, RowsResult* rows) const {
    std::vector<data::Value> workload = {"workload_type", std::nullopt, "unspecified"};
    std::vector<data::Value> timeout = {"timeout", std::nullopt, std::nullopt};
    std::vector<data::Value> shares = {"shares", std::nullopt,
                                       base::StrCat(base::WorkOwner::kSharesMax)};
    cluster::ServiceLevel merged;
    for (const auto& [member, role] : auth::Rights::Of(book, statement_.role.name).roles) {
      const std::string& name = role->service_level;
      const cluster::ServiceLevel* const own = book.levels.Find(name);
      if (own == nullptr) continue;
      if (own->workload > merged.workload)
        workload = {workload[0], name, auth::RowOfLevel(*own).at("workload_type")};
      if (own->timeout < merged.timeout)
        timeout = {timeout[0], name,
                   data::FormatDuration({.nanos = absl::ToInt64Nanoseconds(own->timeout)})};
      if (own->shares < merged.shares) shares = {shares[0], name, base::StrCat(own->shares)};
      merged.Merge(*own);
    }
    for (const auto& row : {workload, timeout, shares}) AddRow(row, rows);
  }

  const ServiceLevelStatement statement_;
  const auth::Needs needs_ = auth::To(auth::Permission::kDescribe, auth::Resource::AllRoles());
};

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const ServiceLevelStatement& statement,
                                AnalysisContext* /*context*/) {
  LevelOptions options;
  for (const auto& [name, literal] : statement.options) {
    if (name != "shares" && name != "timeout" && name != "workload_type")
      return ErrorAt(statement.position,
                     "a service level has shares, timeout and workload_type, but no ",
                     Abbreviate(name));
    data::Value& value = options[name];
    if (!literal.has_value()) continue;
    THOLOS_ASSIGN_OR_RETURN(value, LevelOptionValue(name, *literal));
  }
  using enum ServiceLevelStatement::Kind;
  if (statement.kind == kList || statement.kind == kListAttached ||
      statement.kind == kListEffective)
    return PlanPtr(std::make_shared<ListLevelsPlan>(statement));
  return PlanPtr(std::make_shared<ChangeLevelPlan>(statement, std::move(options)));
}

}  // namespace tholos::cql
