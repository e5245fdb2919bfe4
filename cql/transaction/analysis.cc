// From the syntax tree of a transaction to its plan.

#include "base/status_macros.h"
#include "cql/statements/statements.h"
#include "cql/statements/write_plan.h"
#include "cql/text.h"
#include "cql/transaction/program.h"
#include "data/counter.h"
#include "data/schema/compact.h"

namespace tholos::cql {
namespace {

class TransactionPlan final : public Plan {
 public:
  explicit TransactionPlan(TransactionProgram program) : program_(std::move(program)) {
    const auto add = [this](const auth::Needs& more) {
      needs_.all.insert(needs_.all.end(), more.all.begin(), more.all.end());
    };
    for (const TransactionRead& read : program_.reads)
      add(auth::ToRead(read.table()->keyspace, read.table()->name));
    for (const TransactionProgram::Write& write : program_.writes) {
      const WritePlan& plan = *write.plan->write_plan();
      // The errors of += reveal something about the value.
      add(auth::ToWrite(plan.table().keyspace, plan.table().name, plan.needs_read()));
    }
    key_markers_ = program_.reads.empty() ? program_.writes[0].plan->key_markers()
                                          : program_.reads[0].key_markers();
    set_result_columns(*program_.columns);
  }

  base::Task<absl::Status> Execute(Request& request) const override {
    return RunTransaction(&program_, &request);
  }
  std::string_view kind() const override { return "transaction"; }
  bool is_transactional() const override { return !program_.writes.empty(); }
  const auth::Needs& needs() const override { return needs_; }

 private:
  const TransactionProgram program_;
  auth::Needs needs_;
};

class TransactionAnalysis {
 public:
  explicit TransactionAnalysis(AnalysisContext* context)
      : context_(context), markers_(context->parameters.size()) {}
  TransactionAnalysis(const TransactionAnalysis&) = delete;
  ~TransactionAnalysis() {
    context_->references = nullptr;
    context_->parameters.resize(markers_);
  }

  absl::StatusOr<TransactionProgram> Run(const TransactionStatement& statement) {
    for (const auto& [name, select] : statement.lets) {
      THOLOS_RETURN_IF_ERROR(context_->CheckPlanBytes());
      THOLOS_RETURN_IF_ERROR(AddRead(select, true));
      program_.references.AddRow(name.name, program_.reads.back().columns());
    }
    program_.lets = program_.reads.size();
    if (statement.select) {
      THOLOS_RETURN_IF_ERROR(AddRead(*statement.select, false));
      columns_ = program_.reads.back().columns();
    }
    context_->references = &program_.references;
    for (const SelectItem& item : statement.returned) THOLOS_RETURN_IF_ERROR(AddReturned(item));
    for (const auto& [condition, writes] : statement.branches) {
      THOLOS_RETURN_IF_ERROR(AddWrites(writes, program_.conditions.size()));
      if (!condition) continue;
      THOLOS_ASSIGN_OR_RETURN(program_.conditions.emplace_back(),
                              TransactionCondition::Analyze(*condition, *program_.table, context_));
    }
    THOLOS_RETURN_IF_ERROR(AddWrites(statement.writes, std::nullopt));
    program_.statement_hash = context_->statement_hash;
    program_.has_applied = !program_.writes.empty() && context_->transactions_return_applied;
    if (program_.has_applied)
      columns_.insert(columns_.begin(), {program_.table->keyspace, program_.table->name,
                                         "[applied]", data::DataType(data::TypeId::kBoolean)});
    if (columns_.empty() && program_.writes.empty())
      return ErrorAt(statement.position, "a transaction needs a SELECT or a write");
    program_.columns = std::make_shared<const std::vector<ResultColumn>>(std::move(columns_));
    return std::move(program_);
  }

 private:
  absl::Status AdmitStatementOn(const QualifiedName& name) {
    if (program_.reads.size() + program_.writes.size() == TransactionProgram::kStatementsMax)
      return ErrorAt(name.position, "a transaction may have ", TransactionProgram::kStatementsMax,
                     " statements");
    THOLOS_ASSIGN_OR_RETURN(TablePtr table, ResolveTable(name, *context_));
    if (auth::IsKeyspaceOfNodes(table->keyspace) || data::IsCounterTable(*table) ||
        data::IsCompact(*table))
      return ErrorAt(name.position, "a transaction cannot use a system, counter or compact table");

    program_.table = std::move(table);
    return absl::OkStatus();
  }

  absl::Status AddRead(const SelectStatement& select, bool is_let) {
    THOLOS_RETURN_IF_ERROR(AdmitStatementOn(select.table));
    THOLOS_ASSIGN_OR_RETURN(program_.reads.emplace_back(),
                            TransactionRead::Analyze(select, is_let, context_));
    return absl::OkStatus();
  }

  absl::Status AddReturned(const SelectItem& item) {
    if (!HasOwnType(item.selector))
      return ErrorAt(item.position, "expected a reference such as row.column");
    if (columns_.size() == context_->limits.selectors_max)
      return ErrorAt(item.position, "SELECT may have ", columns_.size(), " selectors");
    const Receiver receiver{
        .name = item.alias ? item.alias->name : Abbreviate(ToCql(item.selector), 200),
        .keyspace = program_.table->keyspace,
        .table = program_.table->name};
    THOLOS_ASSIGN_OR_RETURN(TypedOperand typed,
                            AnalyzeByOwnType(item.selector, receiver, context_));
    program_.returned.push_back(std::move(typed.operand));
    columns_.push_back({receiver.keyspace, receiver.table, receiver.name, typed.type});
    return absl::OkStatus();
  }

  absl::Status AddWrites(const std::vector<BatchStatement::Modification>& writes,
                         std::optional<size_t> branch) {
    for (const auto& write : writes) {
      THOLOS_RETURN_IF_ERROR(context_->CheckPlanBytes());
      THOLOS_ASSIGN_OR_RETURN(PlanPtr plan,
                              std::visit([this](const auto& each) { return PlanOf(each); }, write));
      program_.writes.push_back({std::move(plan), branch});
    }
    return absl::OkStatus();
  }

  template <typename Modification>
  absl::StatusOr<PlanPtr> PlanOf(const Modification& statement) {
    THOLOS_RETURN_IF_ERROR(AdmitStatementOn(statement.table));
    // Without the references, the analysis refuses a key that uses one.
    context_->references = nullptr;
    THOLOS_RETURN_IF_ERROR(AnalyzeKey(statement));
    context_->references = &program_.references;
    THOLOS_ASSIGN_OR_RETURN(PlanPtr plan, Analyze(statement, context_));
    const WritePlan& write = *plan->write_plan();
    if (!write.conditions().empty() || write.has_timestamp())
      return ErrorAt(statement.position,
                     "a statement in a transaction takes no IF and no USING TIMESTAMP of its own");
    if (write.rows() == WritePlan::Rows::kRange ||
        (write.rows() == WritePlan::Rows::kPartition && write.table().clustering_size() > 0))
      return ErrorAt(statement.position, "a DELETE in a transaction needs the whole primary key");
    return plan;
  }

  absl::Status AnalyzeKey(const auto& update_or_delete) {
    return Restrictions::Analyze(program_.table, update_or_delete.where, context_).status();
  }
  absl::Status AnalyzeKey(const InsertStatement& insert) {
    for (size_t i = 0; i < std::min(insert.columns.size(), insert.values.size()); ++i) {
      THOLOS_ASSIGN_OR_RETURN(const data::ColumnSchema* column,
                              ResolveColumn(*program_.table, insert.columns[i]));
      if (column->is_key())
        THOLOS_RETURN_IF_ERROR(
            Operand::Analyze(insert.values[i], Receiver::Of(*program_.table, *column), context_)
                .status());
    }
    return absl::OkStatus();
  }

  AnalysisContext* const context_;
  const size_t markers_;
  TransactionProgram program_;
  std::vector<ResultColumn> columns_;
};

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const TransactionStatement& statement, AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(TransactionProgram program, TransactionAnalysis(context).Run(statement));
  return PlanPtr(std::make_shared<TransactionPlan>(std::move(program)));
}

}  // namespace tholos::cql
