#include "cql/statements/conditional_write.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/decide/forwarding.h"
#include "cql/statistics/shard_statistics.h"
#include "data/balanced_merge.h"

namespace tholos::cql {
namespace {

using ConditionKind = Conditions::Kind;

std::string_view KindOf(const WritePlan& plan) {
  return plan.kind() == "delete" ? "deletions" : "updates";
}

std::string_view ShownKind(ConditionKind kind) {
  return kind == ConditionKind::kExists      ? "IF EXISTS"
         : kind == ConditionKind::kNotExists ? "IF NOT EXISTS"
                                             : "IF conditions";
}

const data::Row* Find(const data::Partition& partition, const std::string& clustering) {
  const auto found =
      std::ranges::lower_bound(partition.rows, clustering, {}, &data::Row::clustering);
  return found != partition.rows.end() && found->clustering == clustering ? &*found : nullptr;
}

// No key begins with this.
data::Slice NoRow() { return {"", std::string(1, '\0')}; }

// The row that a statement's conditions on regular columns, and on existence, are about. Nothing: the
// static row.
std::optional<std::string> RowOf(const WritePlan& plan, const WritePlan::Bound& bound) {
  if (!bound.targets.rows.empty()) return bound.targets.rows.front();
  // The deletion of a partition that has but one row names none.
  return plan.table().clustering_size() == 0 ? std::optional<std::string>("") : std::nullopt;
}

}  // namespace

absl::Status ConditionalWrite::CheckTargets(const WritePlan& plan,
                                            const WritePlan::Bound& bound) const {
  const WritePlan::Targets& targets = bound.targets;
  const bool names_rows = plan.rows() == WritePlan::Rows::kCells ||
                          plan.rows() == WritePlan::Rows::kInserted ||
                          plan.rows() == WritePlan::Rows::kDeleted;
  if (targets.partitions.size() != 1 || (names_rows && targets.rows.size() != 1)) {
    return base::InvalidRequest(base::StrCat(
        "IN on the ", targets.partitions.size() != 1 ? "partition key" : "clustering key columns",
        " is not supported with conditional ", KindOf(plan)));
  }
  if (statements_.empty() ||
      statements_.front().bound.targets.partitions.front() == targets.partitions.front()) {
    return absl::OkStatus();
  }
  return base::InvalidRequest("Batch with conditions cannot span multiple partitions");
}

absl::Status ConditionalWrite::Add(const WritePlan& plan, Request& request) {
  request.repeatable.reset();
  THOLOS_ASSIGN_OR_RETURN(WritePlan::Bound bound, plan.Bind(request));
  THOLOS_RETURN_IF_ERROR(CheckTargets(plan, bound));
  THOLOS_RETURN_IF_ERROR(plan.CountExpansion(bound, 1, request).status());
  THOLOS_RETURN_IF_ERROR(AddConditions(plan, bound, request));
  if (plan.needs_read() || plan.constraints().has_required_columns())
    lists_.insert(bound.targets.rows.begin(), bound.targets.rows.end());
  bound.is_serial = true;
  statements_.push_back({&plan, std::move(bound)});
  return absl::OkStatus();
}

absl::Status ConditionalWrite::AddConditions(const WritePlan& plan, const WritePlan::Bound& bound,
                                             Request& request) {
  const Conditions& conditions = plan.conditions();
  if (conditions.empty()) return absl::OkStatus();
  const std::optional<std::string> row = RowOf(plan, bound);
  if (conditions.kind != ConditionKind::kColumns) return AddTo(row, conditions.kind, std::nullopt);
  for (const ColumnCondition& condition : conditions.columns) {
    THOLOS_ASSIGN_OR_RETURN(BoundCondition taken, condition.Bind(request));
    THOLOS_RETURN_IF_ERROR(AddTo(condition.is_static() ? std::nullopt : row,
                                 ConditionKind::kColumns, std::move(taken)));
  }
  return absl::OkStatus();
}

absl::Status ConditionalWrite::AddTo(std::optional<std::string> row, ConditionKind kind,
                                     std::optional<BoundCondition> condition) {
  RowConditions& conditions = conditions_[std::move(row)];
  if (conditions.kind != ConditionKind::kNone && conditions.kind != kind) {
    return base::InvalidRequest(base::StrCat("Cannot mix ", ShownKind(conditions.kind), " and ",
                                             ShownKind(kind), " for the same row"));
  }
  conditions.kind = kind;
  if (condition) conditions.columns.push_back(*std::move(condition));
  return absl::OkStatus();
}

// The static row comes with any rows, and with none.
data::ReadCommand ConditionalWrite::Command(const Request& request) const {
  const WritePlan& plan = *statements_.front().plan;
  data::ReadCommand command;
  command.table = plan.table().id;
  command.key = statements_.front().bound.targets.partitions.front();
  std::set<std::string> rows = lists_;
  for (const auto& [row, conditions] : conditions_) {
    if (row) rows.insert(*row);
  }
  for (const std::string& row : rows) command.slices.push_back({row, data::Behind(row)});
  if (rows.empty()) command.slices.push_back(NoRow());
  command.row_limit = static_cast<uint32_t>(std::max<size_t>(1, rows.size()));
  command.bytes_limit = std::numeric_limits<uint64_t>::max();
  command.now_seconds = request.wall_seconds();
  if (std::optional<CellNeeds> needs = Needs())
    std::move(*needs).MoveInto(plan.table(), *request.state, &command.columns, &command.elements);
  return command;
}

std::optional<CellNeeds> ConditionalWrite::Needs() const {
  CellNeeds needs;
  for (const auto& [plan, bound] : statements_) {
    const bool deletes_rows = plan->rows() == WritePlan::Rows::kDeleted ||
                              plan->rows() == WritePlan::Rows::kRange ||
                              plan->rows() == WritePlan::Rows::kPartition;
    // An answer about existence shows all columns. After IF EXISTS alone, no row is left to have them but the static one.
    const ConditionKind kind = plan->conditions().kind;
    const bool shows_all = kind == ConditionKind::kNotExists ||
                           (kind == ConditionKind::kExists &&
                            (statements_.size() > 1 ||
                             std::ranges::any_of(bound.operations, &BoundOperation::is_static)));
    if (deletes_rows || shows_all || plan->constraints().has_required_columns())
      return std::nullopt;
    for (const BoundOperation& operation : bound.operations) operation.AddNeeds(&needs);
  }
  for (const auto& [row, conditions] : conditions_)
    for (const BoundCondition& condition : conditions.columns) condition.AddNeeds(&needs);
  return needs;
}

std::vector<data::Slice> ConditionalWrite::WrittenRows() const {
  std::vector<data::Slice> slices;
  for (const Statement& statement : statements_) {
    slices.insert(slices.end(), statement.bound.ranges.begin(), statement.bound.ranges.end());
    for (const std::string& row : statement.bound.targets.rows)
      slices.push_back({row, data::Behind(row)});
  }
  return slices;
}

bool ConditionalWrite::Hold(const data::Partition& found, int64_t now_seconds) const {
  return std::ranges::all_of(conditions_, [&](const auto& entry) {
    const auto& [clustering, conditions] = entry;
    RowView view;
    view.now_seconds = now_seconds;
    if (clustering) {
      view.row = Find(found, *clustering);
    } else if (found.static_row) {
      view.static_row = &*found.static_row;
    }
    if (conditions.kind != ConditionKind::kColumns) {
      const data::Row* row = clustering ? view.row : view.static_row;
      const bool exists = row != nullptr && row->LiveAt(now_seconds);
      return exists == (conditions.kind == ConditionKind::kExists);
    }
    return std::ranges::all_of(conditions.columns, [&view](const BoundCondition& condition) {
      return condition.Holds(view);
    });
  });
}

absl::StatusOr<std::optional<data::Mutation>> ConditionalWrite::Decide(const data::Partition& found,
                                                                       data::Timestamp timestamp,
                                                                       Request& request) {
  changes_nothing_ = false;
  request.wall_micros = timestamp;
  request.list_elements = 0;
  if (!Hold(found, request.wall_seconds())) {
    // `found` also has the rows of the other statements of the round.
    found_ = {.static_row = found.static_row};
    for (const data::Row& row : found.rows)
      if (conditions_.contains(row.clustering)) found_.rows.push_back(row);
    return std::optional<data::Mutation>();
  }
  data::Mutation mutation;
  mutation.table = statements_.front().plan->table().id;
  mutation.update.key = statements_.front().bound.targets.partitions.front();
  data::PartitionMerge updates;
  for (Statement& statement : statements_) {
    THOLOS_ASSIGN_OR_RETURN(
        data::Partition update,
        statement.plan->MakeUpdate(&statement.bound, found, timestamp, request));
    if (!update.deletion.live()) --update.deletion.timestamp;
    for (data::RangeTombstone& range : update.range_tombstones) --range.deletion.timestamp;
    updates.Add(std::move(update));
  }
  std::move(updates).MoveInto(&mutation.update);
  if (statements_.size() > 1) {
    // One statement may have deleted the row that another has found.
    const ConstraintChecker::Existing existing{found, request.wall_seconds()};
    THOLOS_RETURN_IF_ERROR(statements_.front().plan->constraints().Check(
        mutation.update.key, mutation.update, &existing));
  }
  // Unset values, or an element taken out of a list that does not have it.
  changes_nothing_ = mutation.update.IsEmpty();
  if (changes_nothing_) return std::optional<data::Mutation>();
  return std::optional<data::Mutation>(std::move(mutation));
}

// Only for the answer, which tells a partition without static values from one that is not there. What was
// decided is known without it: so an error does not matter.
base::Task<void> ConditionalWrite::FindFirstRow(Request& request) {
  data::ReadCommand command;
  command.table = statements_.front().plan->table().id;
  command.key = found_.key;
  command.row_limit = 1;
  command.now_seconds = request.wall_seconds();
  coordinator::RequestOptions options = request.routing;
  options.consistency = request.serial_consistency == coordinator::ConsistencyLevel::kSerial
                            ? coordinator::ConsistencyLevel::kQuorum
                            : coordinator::ConsistencyLevel::kLocalQuorum;
  absl::StatusOr<coordinator::ReadPage> page =
      co_await request.services->coordinator.Read(std::move(command), std::move(options));
  if (page.ok() && !page->partitions.empty()) {
    found_.rows = std::move(page->partitions.front().rows);
  }
}

base::Task<absl::Status> ConditionalWrite::Run(Request& request) {
  if (coordinator::IsSerial(request.routing.consistency)) {
    co_return base::InvalidRequest(
        base::StrCat(coordinator::ConsistencyName(request.routing.consistency),
                     " is not supported as conditional update commit consistency. Use ANY if you "
                     "mean \"make sure it is accepted but I don't care how many replicas commit it "
                     "for non-SERIAL reads\""));
  }
  if (request.expanded_bytes > 0)
    THOLOS_CO_RETURN_IF_ERROR(
        co_await request.Charge(kCopiesOfDecidedWrite * request.expanded_bytes));
  coordinator::Conditional conditional;
  conditional.read = Command(request);
  if (!coordinator::IsForwarded(request.forwarding))
    NotePartitionWrite(*request.services, conditional.read.table, *conditional.read.key);
  conditional.serial = request.serial_consistency;
  conditional.request = request.id;
  conditional.attempt = request.attempt;
  conditional.connection_note = request.connection_note;
  request.effects.sent = coordinator::WriteType::kCas;
  if (request.id || coordinator::IsForwarded(request.forwarding))
    conditional.written = WrittenRows();
  conditional.decide = [this, &request](const data::Partition& found, data::Timestamp timestamp) {
    return Decide(found, timestamp, request);
  };
  coordinator::RequestOptions options = request.routing;
  options.forwarding = request.forwarding;
  THOLOS_CO_ASSIGN_OR_RETURN(const bool applied, co_await request.services->coordinator.Decide(
                                                     std::move(conditional), std::move(options)));
  request.effects = {.possible = applied};
  if (applied || changes_nothing_) {
    request.result.result = answer_.Applied();
    co_return absl::OkStatus();
  }
  std::set<std::string> rows;
  for (const auto& [row, conditions] : conditions_) {
    if (row) rows.insert(*row);
  }
  found_.key = statements_.front().bound.targets.partitions.front();
  if (rows.empty()) co_await FindFirstRow(request);
  THOLOS_CO_ASSIGN_OR_RETURN(request.result.result,
                             answer_.NotApplied(found_, rows, request.wall_seconds()));
  co_return absl::OkStatus();
}

}  // namespace tholos::cql
