// DELETE: of columns and their parts, of rows, of ranges of rows, of whole partitions.
#include <algorithm>
#include <memory>
#include <utility>

#include "base/status_macros.h"
#include "cql/statements/statements.h"
#include "cql/statements/write_plan.h"

namespace tholos::cql {
namespace {

// A conditional statement that names no row must be about the static row alone.
absl::Status CheckOpenRows(const WritePlan::Spec& spec, Position where) {
  const bool static_only =
      !spec.operations.empty() && std::ranges::all_of(spec.operations, [](const auto& operation) {
        return operation.is_static;
      });
  if (static_only && !spec.conditions.NamesRegular()) return absl::OkStatus();
  return ErrorAt(where,
                 "DELETE statements must restrict all PRIMARY KEY columns with equality relations "
                 "in order to ",
                 static_only ? "use IF condition on" : "delete", " non static columns");
}

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const DeleteStatement& statement, AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(TablePtr table, ResolveWritableTable(statement.table, *context));
  WritePlan::Spec spec;
  spec.kind = "delete";
  spec.table = table;
  for (const DeleteTarget& target : statement.targets) {
    THOLOS_ASSIGN_OR_RETURN(ColumnOperation operation,
                            ColumnOperation::Of(target, *table, context));
    spec.operations.push_back(std::move(operation));
  }
  THOLOS_ASSIGN_OR_RETURN(spec.parameters,
                          WriteParameters::Analyze(statement.parameters, *table, context));
  THOLOS_ASSIGN_OR_RETURN(spec.keys, Restrictions::Analyze(table, statement.where, context));
  THOLOS_RETURN_IF_ERROR(CheckModifiedKeys(spec.keys, statement.position, false, "DELETE"));
  THOLOS_ASSIGN_OR_RETURN(spec.conditions, AnalyzeConditions(statement, *table, context));
  const bool fixed = spec.keys.fixes_all_clustering();
  if (!spec.conditions.empty() && !fixed) {
    THOLOS_RETURN_IF_ERROR(CheckOpenRows(spec, statement.position));
  }
  if (statement.targets.empty()) {
    const bool partition = table->clustering_size() == 0 || !spec.keys.restricts_clustering();
    spec.rows = partition ? WritePlan::Rows::kPartition
                : fixed   ? WritePlan::Rows::kDeleted
                          : WritePlan::Rows::kRange;
    return WritePlan::Of(std::move(spec), context);
  }
  bool static_only = table->clustering_size() > 0 && !spec.conditions.NamesRegular();
  for (const ColumnOperation& operation : spec.operations) {
    static_only = static_only && operation.is_static;
  }
  if (static_only && spec.keys.restricts_clustering()) {
    return ErrorAt(statement.position,
                   "Invalid restrictions on clustering columns since the DELETE statement modifies "
                   "only static columns");
  }
  if (!static_only && !fixed) {
    return ErrorAt(statement.position, "Range deletions are not supported for specific columns");
  }
  spec.rows = static_only ? WritePlan::Rows::kNone : WritePlan::Rows::kCells;
  return WritePlan::Of(std::move(spec), context);
}

}  // namespace tholos::cql
