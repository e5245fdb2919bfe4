// The statements, one file each: from a syntax tree to a plan.
#pragma once

#include "absl/status/statusor.h"
#include "cql/analysis/context.h"
#include "cql/ast.h"
#include "cql/plan.h"

namespace tholos::cql {

absl::StatusOr<PlanPtr> AnalyzeStatement(const Statement& statement, AnalysisContext* context);

absl::StatusOr<PlanPtr> Analyze(const SelectStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const InsertStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const UpdateStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const DeleteStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const BatchStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const TransactionStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const ViewStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const UseStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const CreateKeyspaceStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const DropKeyspaceStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const CreateTableStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const DropTableStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const CreateIndexStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const DropIndexStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const AlterKeyspaceStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const AlterTableStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const CreateTypeStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const AlterTypeStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const DropTypeStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const DropRoutineStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const TruncateStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const DescribeStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const CreateRoleStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const AlterRoleStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const DropRoleStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const GrantRoleStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const GrantPermissionsStatement& statement,
                                AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const ServiceLevelStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const CancelStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const ListRolesStatement& statement, AnalysisContext* context);
absl::StatusOr<PlanPtr> Analyze(const ListPermissionsStatement& statement,
                                AnalysisContext* context);

// The table of a keyspace that has an index of that name; null if none has.
TablePtr FindIndexed(const data::Schema& schema, std::string_view keyspace, std::string_view index);

// As Cassandra: "t_v_idx", "t_v_idx_1", ...
std::string FreeIndexName(const data::Schema& schema, const data::TableSchema& table,
                          const std::string& column);

}  // namespace tholos::cql
