// TRUNCATE: a schema change that begins the next storage generation of a table.
#include <memory>
#include <utility>

#include "base/status_macros.h"
#include "cql/analysis/timeout.h"
#include "cql/statements/statements.h"

namespace tholos::cql {
namespace {

class TruncatePlan final : public Plan {
 public:
  explicit TruncatePlan(TablePtr table)
      : table_(std::move(table)), needs_(auth::ToWrite(table_->keyspace, table_->name)) {}

  base::Task<absl::Status> Execute(Request& request) const override {
    const auto truncate = [table = table_](const data::Schema& schema, int64_t now_micros) {
      return schema.WithTruncatedTable(table->keyspace, table->name, now_micros);
    };
    co_return (co_await request.services->schema.Apply(truncate, request.routing.deadline))
        .status();
  }
  std::string_view kind() const override { return "truncate"; }
  const auth::Needs& needs() const override { return needs_; }

 private:
  const TablePtr table_;
  const auth::Needs needs_;
};

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const TruncateStatement& statement, AnalysisContext* context) {
  THOLOS_RETURN_IF_ERROR(AnalyzeTimeout(statement.timeout, {}, context));
  THOLOS_ASSIGN_OR_RETURN(TablePtr table, ResolveWritableTable(statement.table, *context));
  return PlanPtr(std::make_shared<TruncatePlan>(std::move(table)));
}

}  // namespace tholos::cql
