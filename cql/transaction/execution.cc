// Executes a transaction on one partition: Paxos reads its rows, and proposes what the program makes of them.
#include <map>
#include <set>

#include "base/check.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "cql/rows.h"
#include "cql/statements/write_plan.h"
#include "cql/statistics/shard_statistics.h"
#include "cql/transaction/program.h"
#include "data/codec.h"

namespace tholos::cql {
namespace {

absl::Status BeyondTransactionLimit(std::string_view what) {
  return base::InvalidRequest(base::StrCat("the ", what, " of a transaction may have ",
                                           TransactionProgram::kBytesMax, " bytes"));
}

// All writes have one timestamp, so of two for one cell the larger value would win: a transfer from an account to
// itself would create money. They are refused instead.
class WrittenColumns {
 public:
  absl::Status Add(const WritePlan& plan, const data::Partition& update) {
    // Only a table without clustering columns gets a partition deletion.
    if (!update.deletion.live()) THOLOS_RETURN_IF_ERROR(AddRow("", true));
    for (const data::Row& row : update.rows) {
      THOLOS_RETURN_IF_ERROR(AddRow(row.clustering, !row.deletion.live()));
      THOLOS_RETURN_IF_ERROR(AddColumns(plan, row));
    }
    return update.static_row ? AddColumns(plan, *update.static_row) : absl::OkStatus();
  }

 private:
  absl::Status AddRow(const std::string& row, bool deletes) {
    if (deleted_.try_emplace(row, deletes).first->second == deletes) return absl::OkStatus();
    return base::InvalidRequest("a transaction cannot both delete and write a row");
  }
  absl::Status AddColumns(const WritePlan& plan, const data::Row& row) {
    std::set<data::ColumnId> columns;
    for (const data::Cell& cell : row.cells) columns.insert(cell.column);
    for (const auto& deletion : row.complex_deletions) columns.insert(deletion.column);
    written_[row.clustering].merge(columns);
    if (columns.empty()) return absl::OkStatus();
    return base::InvalidRequest(base::StrCat("two statements of the transaction write ",
                                             plan.table().FindById(*columns.begin())->name,
                                             " of the same row"));
  }

  std::map<std::string, bool> deleted_;
  std::map<std::string, std::set<data::ColumnId>> written_;
};

class TransactionRun {
 public:
  TransactionRun(const TransactionProgram& program, Request& request)
      : program_(program), request_(request) {}

  // Evaluates all keys, and returns the read of every row that some statement names.
  absl::StatusOr<data::ReadCommand> TakeTargets() {
    size_t bytes = 0;
    for (const BoundValue& bound : request_.values) bytes += bound.value ? bound.value->size() : 0;
    if (bytes > TransactionProgram::kBytesMax) return BeyondTransactionLimit("bound values");
    std::set<data::DecoratedKey> keys;
    data::ReadCommand command{.table = program_.table->id};
    for (const TransactionRead& read : program_.reads) {
      THOLOS_ASSIGN_OR_RETURN(reads_.emplace_back(), read.TakeTarget(request_));
      keys.insert(reads_.back().key);
      std::ranges::copy(reads_.back().slices, std::back_inserter(command.slices));
      if (command.slices.size() > TransactionProgram::kRowsMax) return TooManyRows();
    }
    for (const TransactionProgram::Write& write : program_.writes) {
      THOLOS_ASSIGN_OR_RETURN(WritePlan::Targets targets,
                              write.plan->write_plan()->TakeTargets(request_));
      if (targets.partitions.empty())
        return base::InvalidRequest("each statement of a transaction must name a partition");
      keys.insert(targets.partitions.begin(), targets.partitions.end());
      for (const std::string& row : targets.rows)
        command.slices.push_back({row, data::Behind(row)});
      if (command.slices.size() > TransactionProgram::kRowsMax) return TooManyRows();
      if (keys.size() > 1) break;
      writes_.push_back({std::move(targets), std::exchange(request_.json_values, {})});
    }
    if (keys.size() > 1) return base::InvalidRequest(kOnePartitionOnly);
    // No slices would mean all rows. This one has only the row of a table without clustering columns.
    if (command.slices.empty()) command.slices.push_back({"", data::Behind("")});
    command.key = *keys.begin();
    command.now_seconds = request_.wall_seconds();
    values_ = std::move(request_.values);
    return command;
  }

  // Paxos repeats an earlier call if that call's proposal turns out to be chosen. The outcome must then be the same,
  // although now() and uuid() would give new values.
  absl::StatusOr<std::optional<data::Mutation>> Decide(const data::Partition& found,
                                                       data::Timestamp timestamp) {
    const std::pair call(timestamp, base::Checksum64(data::EncodePartitions({found})));
    if (!outcomes_.contains(call)) {
      THOLOS_ASSIGN_OR_RETURN(Outcome outcome, Evaluate(found, timestamp));
      outcomes_.emplace(call, std::move(outcome));
    }
    last_ = &outcomes_.at(call);
    return last_->update.IsEmpty()
               ? std::nullopt
               : std::optional(data::Mutation{program_.table->id, last_->update});
  }

  void Finish(bool repeated) {
    THOLOS_CHECK(repeated || last_ != nullptr);
    Outcome outcome = repeated ? Outcome{.applied = true} : std::move(*last_);
    const size_t columns = program_.columns->size();
    if (repeated && columns > 1)
      outcome.warnings = {
          "the transaction was applied earlier with this request id; the values that it read are "
          "not kept"};
    request_.result.warnings = std::move(outcome.warnings);
    RowsResult& result = request_.result.result.emplace<RowsResult>();
    result.columns = program_.columns;
    if (!program_.writes.empty() && outcome.rows.empty()) outcome.rows.emplace_back(columns - 1);
    for (std::vector<data::Value>& row : outcome.rows) {
      if (!program_.writes.empty()) row.insert(row.begin(), data::EncodeBoolean(outcome.applied));
      AddRow(row, &result);
    }
  }

 private:
  struct Outcome {
    bool applied = false;
    data::Partition update;
    std::vector<std::vector<data::Value>> rows;
    std::vector<std::string> warnings;
  };
  struct WriteTarget {
    WritePlan::Targets targets;
    std::vector<BoundValue> json_values;
  };

  static absl::Status TooManyRows() {
    return base::InvalidRequest(
        base::StrCat("a transaction may name ", TransactionProgram::kRowsMax, " rows"));
  }

  absl::StatusOr<Outcome> Evaluate(const data::Partition& found, data::Timestamp timestamp) {
    request_.values = values_;
    request_.wall_micros = timestamp;
    request_.list_elements = 0;
    Outcome outcome;
    THOLOS_RETURN_IF_ERROR(Read(found, &outcome));
    size_t branch = 0;
    for (; branch < program_.conditions.size(); ++branch) {
      THOLOS_ASSIGN_OR_RETURN(const bool holds, program_.conditions[branch].Holds(request_));
      if (holds) break;
    }
    WrittenColumns written;
    for (size_t i = 0; i < writes_.size(); ++i) {
      if (program_.writes[i].branch.value_or(branch) != branch) continue;
      const WritePlan& plan = *program_.writes[i].plan->write_plan();
      THOLOS_ASSIGN_OR_RETURN(data::Partition update, MakeUpdate(plan, writes_[i], found));
      THOLOS_RETURN_IF_ERROR(written.Add(plan, update));
      outcome.update.key = update.key;
      data::MergeInto(&outcome.update, std::move(update));
      if (data::ApproximateBytes(outcome.update) > TransactionProgram::kBytesMax)
        return BeyondTransactionLimit("writes");
      outcome.applied = true;
    }
    outcome.warnings = std::exchange(request_.result.warnings, {});
    return outcome;
  }

  absl::Status Read(const data::Partition& found, Outcome* outcome) {
    std::vector<LetRow> lets(program_.lets);
    for (size_t i = 0; i < reads_.size(); ++i) {
      THOLOS_ASSIGN_OR_RETURN(
          const RowsResult selected,
          program_.reads[i].Select(reads_[i], found, TransactionProgram::kBytesMax, request_));
      request_.work.rows += selected.row_count;
      if (i == lets.size()) outcome->rows = DecodeRows(selected);
      if (i < lets.size() && selected.row_count > 0) lets[i] = std::move(DecodeRows(selected)[0]);
    }
    THOLOS_RETURN_IF_ERROR(
        program_.references.AppendValues(lets, TransactionProgram::kBytesMax, &request_.values));
    if (!program_.returned.empty()) outcome->rows.emplace_back();
    for (const Operand& operand : program_.returned) {
      THOLOS_ASSIGN_OR_RETURN(Argument argument, operand.Take(request_));
      outcome->rows[0].push_back(std::move(argument.value));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<data::Partition> MakeUpdate(const WritePlan& plan, const WriteTarget& target,
                                             const data::Partition& found) {
    const std::vector<std::string>& rows = target.targets.rows;
    if (rows.empty() && plan.rows() == WritePlan::Rows::kCells)
      return data::Partition{.key = target.targets.partitions[0]};  // IN ()
    request_.json_values = target.json_values;
    THOLOS_ASSIGN_OR_RETURN(WritePlan::Bound bound, plan.Bind(target.targets, request_));
    if (rows.size() > 1) {
      // IN multiplies the values, so one row is measured before all are built.
      bound.targets.rows.resize(1);
      THOLOS_ASSIGN_OR_RETURN(const data::Partition one,
                              plan.MakeUpdate(&bound, found, request_.wall_micros, request_));
      if (!one.rows.empty() &&
          rows.size() * data::ApproximateBytes(one.rows[0]) > TransactionProgram::kBytesMax)
        return BeyondTransactionLimit("writes");
      bound.targets.rows = rows;
    }
    return plan.MakeUpdate(&bound, found, request_.wall_micros, request_);
  }

  const TransactionProgram& program_;
  Request& request_;
  std::vector<BoundValue> values_;  // without those of the keys
  std::vector<TransactionRead::Target> reads_;
  std::vector<WriteTarget> writes_;
  std::map<std::pair<data::Timestamp, uint64_t>, Outcome>
      outcomes_;  // one for each ballot until the deadline
  Outcome* last_ = nullptr;
};

}  // namespace

base::Task<absl::Status> RunTransaction(const TransactionProgram* program, Request* request) {
  TransactionRun run(*program, *request);
  bool repeated = false;
  coordinator::Conditional conditional{.decide = std::bind_front(&TransactionRun::Decide, &run),
                                       .serial = request->serial_consistency,
                                       .on_repeated = [&repeated] { repeated = true; }};
  THOLOS_CO_ASSIGN_OR_RETURN(conditional.read, run.TakeTargets());
  coordinator::RequestOptions options = request->routing;
  if (coordinator::IsSerial(options.consistency)) conditional.serial = options.consistency;
  if (coordinator::IsSerial(options.consistency) || program->writes.empty())
    options.consistency = coordinator::QuorumLevelOf(conditional.serial);
  if (!program->writes.empty()) conditional.request = request->id;
  (program->writes.empty() ? NotePartitionRead : NotePartitionWrite)(
      *request->services, conditional.read.table, *conditional.read.key);
  const absl::StatusOr<bool> decided =
      co_await request->services->coordinator.Decide(std::move(conditional), std::move(options));
  if (decided.ok()) run.Finish(repeated);
  co_return decided.status();
}

}  // namespace tholos::cql
