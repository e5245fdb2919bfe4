// Executes a transaction: the coordinator reads its rows, and commits what the program makes of them.
#include <map>
#include <set>

#include "base/check.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "cql/rows.h"
#include "cql/statements/write_plan.h"
#include "cql/transaction/first_transaction.h"
#include "cql/transaction/footprint.h"
#include "cql/transaction/kept_result.h"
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

  // Evaluates all keys.
  absl::Status TakeTargets() {
    size_t bytes = 0;
    for (const BoundValue& bound : request_.values) bytes += bound.value ? bound.value->size() : 0;
    if (bytes > TransactionProgram::kBytesMax) return BeyondTransactionLimit("bound values");
    for (const TransactionRead& read : program_.reads) {
      THOLOS_ASSIGN_OR_RETURN(reads_.emplace_back(), read.TakeTargets(request_));
      if (reads_.back()[0].slices.size() > TransactionProgram::kRowsMax) return TooManyRows();
    }
    for (const TransactionProgram::Write& write : program_.writes) {
      const WritePlan& plan = *write.plan->write_plan();
      WriteTarget& target = writes_.emplace_back();
      THOLOS_ASSIGN_OR_RETURN(target.targets, plan.TakeTargets(request_));
      target.json_values = std::exchange(request_.json_values, {});
      if (target.targets.partitions.empty())
        return base::InvalidRequest("each statement of a transaction must name a partition");
      if (target.targets.rows.size() > TransactionProgram::kRowsMax) return TooManyRows();
    }
    values_ = std::move(request_.values);
    return absl::OkStatus();
  }

  base::Task<absl::StatusOr<Footprint>> MakeFootprint(uint32_t spare_rows) {
    Footprint footprint;
    for (size_t i = 0; i < reads_.size(); ++i) {
      const TransactionRead& read = program_.reads[i];
      for (TransactionRead::Target& target : reads_[i]) {
        THOLOS_CO_RETURN_IF_ERROR(co_await read.Narrow(spare_rows, &target, request_));
        THOLOS_CO_ASSIGN_OR_RETURN(target.partition, footprint.AddRead(read.table()->id, target.key,
                                                                       target.SlicesToRead()));
        if (!read.has_volatile_partition()) footprint.MarkStable(target.partition);
        if (footprint.slices() > TransactionProgram::kRowsMax) co_return TooManyRows();
      }
    }
    outcomes_.clear();
    co_return WithWrites(std::move(footprint));
  }

  absl::StatusOr<Footprint> WithWrites(Footprint footprint) {
    for (size_t i = 0; i < writes_.size(); ++i) {
      const WritePlan& plan = *program_.writes[i].plan->write_plan();
      WriteTarget& target = writes_[i];
      target.partitions.clear();
      for (const data::DecoratedKey& key : target.targets.partitions) {
        THOLOS_ASSIGN_OR_RETURN(target.partitions.emplace_back(),
                                footprint.AddWrite(plan.table().id, key, target.targets.rows));
        if (!plan.has_volatile_partition()) footprint.MarkStable(target.partitions.back());
        if (footprint.slices() > TransactionProgram::kRowsMax) return TooManyRows();
      }
    }
    return footprint;
  }

  // Paxos repeats an earlier call if that call's proposal turns out to be chosen. The outcome must then be the same,
  // although now() and uuid() would give new values, and memory that was short may be free.
  absl::StatusOr<std::vector<data::Partition>> Decide(const std::vector<data::Partition>& found,
                                                      data::Timestamp timestamp) {
    const std::pair call(timestamp, base::Checksum64(data::EncodePartitions(found)));
    if (!outcomes_.contains(call)) {
      absl::StatusOr<Outcome> outcome = Evaluate(found, timestamp);
      // After the commit the result can no longer be refused.
      if (outcome.ok()) {
        if (absl::Status reserved = ReserveResult(request_.receiver, outcome->RowBytes());
            !reserved.ok())
          outcome = std::move(reserved);
      }
      outcomes_.emplace(call, std::move(outcome));
    }
    absl::StatusOr<Outcome>& outcome = outcomes_.at(call);
    if (!outcome.ok()) return outcome.status();
    last_ = &*outcome;
    return last_->updates;
  }

  bool ReturnsValues() const { return program_.columns->size() > (program_.has_applied ? 1 : 0); }

  // Of the last call of Decide.
  std::string ResultToKeep() const {
    if (last_->RowBytes() > kKeptRowBytesMax) return "";
    return EncodeKeptResult(request_, program_.statement_hash, RowsOf(last_->applied, last_->rows));
  }

  base::Task<absl::Status> Finish(bool repeated, const Footprint& footprint) {
    THOLOS_CHECK(repeated || last_ != nullptr);
    Outcome outcome = repeated ? Outcome{.applied = true} : std::move(*last_);
    request_.result.warnings = std::move(outcome.warnings);
    if (program_.columns->empty()) co_return absl::OkStatus();
    RowsResult& result = request_.result.result.emplace<RowsResult>(
        RowsOf(outcome.applied, std::move(outcome.rows)));
    if (!repeated || !ReturnsValues()) co_return absl::OkStatus();
    co_return co_await FetchKeptResult(&request_, program_.statement_hash, footprint.noted().first,
                                       footprint.noted().second, &result);
  }

 private:
  struct Outcome {
    bool applied = false;
    std::vector<data::Partition> updates;
    std::vector<std::vector<data::Value>> rows;
    std::vector<std::string> warnings;

    size_t RowBytes() const {
      size_t bytes = 0;
      for (const std::vector<data::Value>& row : rows)
        for (const data::Value& value : row) bytes += sizeof(int32_t) + (value ? value->size() : 0);
      return bytes;
    }
  };
  struct WriteTarget {
    WritePlan::Targets targets;
    std::vector<BoundValue> json_values;
    std::vector<size_t> partitions;  // in the footprint
  };

  RowsResult RowsOf(bool applied, std::vector<std::vector<data::Value>> rows) const {
    RowsResult result{.columns = program_.columns};
    if (program_.has_applied && rows.empty()) rows.emplace_back(program_.columns->size() - 1);
    for (std::vector<data::Value>& row : rows) {
      if (program_.has_applied) row.insert(row.begin(), data::EncodeBoolean(applied));
      AddRow(row, &result);
    }
    return result;
  }

  static absl::Status TooManyRows() {
    return base::InvalidRequest(
        base::StrCat("a transaction may name ", TransactionProgram::kRowsMax, " rows"));
  }

  absl::StatusOr<Outcome> Evaluate(const std::vector<data::Partition>& found,
                                   data::Timestamp timestamp) {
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
    std::vector<WrittenColumns> written(found.size());
    outcome.updates.resize(found.size());
    size_t bytes = 0;
    for (size_t i = 0; i < writes_.size(); ++i) {
      if (program_.writes[i].branch.value_or(branch) != branch) continue;
      const WritePlan& plan = *program_.writes[i].plan->write_plan();
      outcome.applied = true;
      if (writes_[i].targets.rows.empty() && plan.rows() == WritePlan::Rows::kCells)
        continue;  // IN ()
      request_.json_values = writes_[i].json_values;
      THOLOS_ASSIGN_OR_RETURN(WritePlan::Bound bound, plan.Bind(writes_[i].targets, request_));
      bound.is_serial = true;
      for (const size_t partition : writes_[i].partitions) {
        THOLOS_ASSIGN_OR_RETURN(data::Partition update, MakeUpdate(plan, bound, found[partition]));
        THOLOS_RETURN_IF_ERROR(written[partition].Add(plan, update));
        bytes += data::ApproximateBytes(update);
        if (bytes > TransactionProgram::kBytesMax) return BeyondTransactionLimit("writes");
        outcome.updates[partition].key = update.key;
        data::MergeInto(&outcome.updates[partition], std::move(update));
      }
    }
    outcome.warnings = std::exchange(request_.result.warnings, {});
    return outcome;
  }

  absl::Status Read(const std::vector<data::Partition>& found, Outcome* outcome) {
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

  absl::StatusOr<data::Partition> MakeUpdate(const WritePlan& plan, WritePlan::Bound& bound,
                                             const data::Partition& found) {
    bound.targets.partitions = {found.key};
    if (bound.targets.rows.size() > 1) {
      const std::vector<std::string> rows = bound.targets.rows;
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
  std::vector<std::vector<TransactionRead::Target>> reads_;
  std::vector<WriteTarget> writes_;
  std::map<std::pair<data::Timestamp, uint64_t>, absl::StatusOr<Outcome>>
      outcomes_;  // one for each ballot until the deadline
  Outcome* last_ = nullptr;
};

}  // namespace

base::Task<absl::Status> RunTransaction(const TransactionProgram* program, Request* request) {
  TransactionRun run(*program, *request);
  bool repeated = false;
  request->repeatable.reset();
  THOLOS_CO_RETURN_IF_ERROR(run.TakeTargets());
  if (NeedsTransactionalMode(*program))
    THOLOS_CO_RETURN_IF_ERROR(co_await SetTransactionalModes(*program, *request));
  coordinator::Transaction transaction{.decide = std::bind_front(&TransactionRun::Decide, &run),
                                       .may_write = !program->writes.empty(),
                                       .serial = request->serial_consistency,
                                       .on_repeated = [&repeated] { repeated = true; }};
  if (run.ReturnsValues() && ResultIdOf(*request).has_value())
    transaction.result = [&run] { return run.ResultToKeep(); };
  // With enough spare rows nothing is narrowed, which ends the loop.
  for (uint32_t spare_rows = 4;; spare_rows *= 32) {
    THOLOS_CO_ASSIGN_OR_RETURN(Footprint footprint, co_await run.MakeFootprint(spare_rows));
    const absl::Status status = co_await footprint.Run(transaction, *request);
    if (status.ok()) co_return co_await run.Finish(repeated, footprint);
    if (status != TransactionRead::TooNarrow()) co_return status;
    request->effects = {};
  }
}

}  // namespace tholos::cql
