// CREATE, ALTER, DROP, ATTACH, DETACH and LIST of service levels. The results have ScyllaDB's columns.
#include "cql/auth/service_levels.h"

#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "cql/auth/roles.h"
#include "cql/rows.h"
#include "cql/statements/statements.h"
#include "cql/text.h"
#include "data/types/duration.h"

namespace tholos::cql {
namespace {

// An earlier release would ignore them.
constexpr uint32_t kServiceLevelsLevel = 13;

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

class ServiceLevelPlan final : public Plan {
  using enum ServiceLevelStatement::Kind;

 public:
  ServiceLevelPlan(ServiceLevelStatement statement, LevelOptions options)
      : statement_(std::move(statement)), options_(std::move(options)) {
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
    if (lists()) needs_ = auth::To(auth::Permission::kDescribe, auth::Resource::AllRoles());
  }

  base::Task<absl::Status> Execute(Request& request) const override {
    auth::Roles& roles = *request.services->roles;
    auth::ServiceLevelStore store(roles.store(), request.state->schema(), request.routing.deadline);
    if (!role().empty()) {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto found,
                                 co_await roles.store().Find(role(), request.routing.deadline));
      if (!found) co_return base::InvalidRequest(base::StrCat("Role ", role(), " doesn't exist"));
    }
    if (!level().empty()) {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto found, co_await store.Levels(level()));
      if (found.empty() != (statement_.kind == kCreate)) {
        if (statement_.conditional) co_return absl::OkStatus();
        co_return base::InvalidRequest(base::StrCat(
            "Service level ", level(), found.empty() ? " doesn't exist" : " already exists"));
      }
    }
    if (lists()) co_return co_await List(store, request);
    if (request.state->transition().format_level < kServiceLevelsLevel)
      co_return base::InvalidRequest(
          "service levels need all nodes upgraded to release 0.6, and no hold: see `tholos "
          "upgrade`");
    THOLOS_CO_RETURN_IF_ERROR(co_await store.MakeTables());
    THOLOS_CO_RETURN_IF_ERROR(co_await Change(store));
    roles.Forget();
    co_return absl::OkStatus();
  }
  std::string_view kind() const override {
    return lists() ? "list_service_levels" : "service_level";
  }
  const auth::Needs& needs() const override { return needs_; }

 private:
  bool lists() const { return !result_columns().empty(); }
  const std::string& role() const { return statement_.role.name; }
  const std::string& level() const { return statement_.level.name; }
  static std::optional<std::string> IfGiven(const std::string& name) {
    return name.empty() ? std::nullopt : std::optional(name);
  }

  base::Task<absl::Status> Change(auth::ServiceLevelStore& store) const {
    if (statement_.kind == kDrop) return store.Drop(level());
    if (statement_.kind == kAttach) return store.Attach(role(), level());
    if (statement_.kind == kDetach) return store.Detach(role());
    return store.Set(level(), options_);
  }

  base::Task<absl::Status> List(auth::ServiceLevelStore& store, Request& request) const {
    RowsResult& rows = request.result.result.emplace<RowsResult>();
    rows.columns = shared_result_columns();
    if (statement_.kind == kListEffective) co_return co_await ListEffective(store, request, &rows);
    if (statement_.kind == kList) {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto levels, co_await store.Levels(IfGiven(level())));
      for (const auth::ServiceLevel& each : levels) AddRow(each.ToRow(), &rows);
    } else {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto attached, co_await store.Attached(IfGiven(role())));
      for (const auto& [holder, name] : attached)
        AddRow(std::vector<data::Value>{holder, name}, &rows);
    }
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> ListEffective(auth::ServiceLevelStore& store, Request& request,
                                         RowsResult* rows) const {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto rights, co_await request.services->roles->ReadRights(
                                                      role(), request.routing.deadline));
    std::vector<data::Value> workload = {"workload_type", std::nullopt, "unspecified"};
    std::vector<data::Value> timeout = {"timeout", std::nullopt, std::nullopt};
    std::vector<data::Value> shares = {"shares", std::nullopt,
                                       base::StrCat(base::WorkOwner::kSharesMax)};
    auth::ServiceLevel merged;
    for (const std::string& member : std::set(rights->roles.begin(), rights->roles.end())) {
      THOLOS_CO_ASSIGN_OR_RETURN(const auth::ServiceLevel own, co_await store.LevelOf(member));
      if (own.workload > merged.workload) workload = {workload[0], own.name, own.ToRow()[2]};
      if (own.timeout < merged.timeout)
        timeout = {timeout[0], own.name,
                   data::FormatDuration({.nanos = absl::ToInt64Nanoseconds(own.timeout)})};
      if (own.shares < merged.shares) shares = {shares[0], own.name, base::StrCat(own.shares)};
      merged.Merge(own);
    }
    for (const auto& row : {workload, timeout, shares}) AddRow(row, rows);
    co_return absl::OkStatus();
  }

  const ServiceLevelStatement statement_;
  const LevelOptions options_;
  auth::Needs needs_{.superusers_only = "Only superusers can change or attach service levels"};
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
  return PlanPtr(std::make_shared<ServiceLevelPlan>(statement, std::move(options)));
}

}  // namespace tholos::cql
