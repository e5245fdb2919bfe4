// CANCEL STATEMENT and CANCEL STATEMENTS OF. A role may cancel its own reads, and a superuser or an operator all.
#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "cql/auth/roles.h"
#include "cql/rows.h"
#include "cql/statements/statements.h"

namespace tholos::cql {
namespace {

class CancelPlan final : public Plan {
 public:
  explicit CancelPlan(CancelFilter filter) : filter_(std::move(filter)) {
    set_result_columns({{"system_views", "running_statements", "cancelled",
                         data::DataType(data::TypeId::kBigint)}});
  }

  base::Task<absl::Status> Execute(Request& request) const override {
    const Services& services = *request.services;
    const auth::Needs of_others{.superusers_only =
                                    "Only superusers and members of tholos_operator can cancel the "
                                    "statements of another role",
                                .duty = auth::Duty::kOperator};
    const absl::Status may = services.roles->Check(request.who, of_others);
    CancelFilter filter = filter_;
    if (absl::IsPermissionDenied(may) && filter.role.empty()) filter.role = request.who.role;
    if (!may.ok() && filter.role != request.who.role) co_return may;

    CancelOutcome outcome{.warnings = {"this database keeps no list of its statements"}};
    if (services.cancel) {
      THOLOS_CO_ASSIGN_OR_RETURN(outcome,
                                 co_await services.cancel(filter, request.routing.deadline));
    }
    if (filter.id != 0 && outcome.others > 0)
      co_return base::InvalidRequest(
          "only a SELECT can be cancelled: any other statement may have had an effect already");
    if (filter.id != 0 && outcome.reads == 0)
      co_return base::InvalidRequest(
          base::StrCat("no running statement", may.ok() ? "" : " of this role", " has this id",
                       outcome.warnings.empty() ? "" : ", but " + outcome.warnings[0]));
    if (filter.id == 0) request.result.warnings = std::move(outcome.warnings);
    RowsResult& rows = request.result.result.emplace<RowsResult>();
    rows.columns = shared_result_columns();
    AddRow(std::vector<data::Value>{data::EncodeBigint(static_cast<int64_t>(outcome.reads))},
           &rows);
    co_return absl::OkStatus();
  }
  std::string_view kind() const override { return "cancel"; }
  const auth::Needs& needs() const override { return needs_; }

 private:
  const CancelFilter filter_;
  const auth::Needs needs_;
};

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const CancelStatement& statement, AnalysisContext* /*context*/) {
  CancelFilter filter{.role = statement.role.name};
  if (statement.id.has_value() &&
      (!absl::SimpleHexAtoi(*statement.id, &filter.id) || filter.id == 0))
    return ErrorAt(
        statement.position,
        "the id of a statement has 16 hexadecimal digits, as in system_views.running_statements");
  if (filter.id == 0 && filter.role.empty())
    return ErrorAt(statement.position, "Role name can't be an empty string");
  return PlanPtr(std::make_shared<CancelPlan>(std::move(filter)));
}

}  // namespace tholos::cql
