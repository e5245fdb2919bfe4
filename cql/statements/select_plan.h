// SELECT, ready to run: rows, or groups of rows, as an answer takes them (answer.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "cql/analysis/grouping.h"
#include "cql/analysis/projection.h"
#include "cql/analysis/restrictions.h"
#include "cql/analysis/selection.h"
#include "cql/plan.h"
#include "cql/statements/answer.h"
#include "cql/statements/row_reader.h"
#include "data/scan/scan.h"
#include "data/similarity.h"

namespace tholos::cql {

class Grouper;
class ValueGroups;
struct WatchedRows;

class SelectPlan final : public Plan {
 public:
  // ORDER BY v ANN OF: select_nearest.cc.
  struct Nearest {
    ColumnRef column;
    Operand vector;
    std::string index;
    data::Similarity similarity = data::Similarity::kCosine;
  };
  static constexpr uint64_t kNearestMax = 1000;  // as LIMIT

  struct Spec {
    TablePtr table;
    Selection selection;
    Restrictions where;
    bool all_columns = false;
    bool distinct = false;
    bool may_filter = false;
    bool reversed = false;
    ResultOrder order;
    std::optional<Nearest> nearest;
    std::optional<Grouping> grouping;
    std::optional<Operand> limit;
    std::optional<Operand> per_partition_limit;
    uint64_t statement_hash = 0;
    TablePtr viewed;  // set if `table` is a materialized view
  };
  explicit SelectPlan(Spec spec);

  base::Task<absl::Status> Execute(Request& request) const override;
  std::string_view kind() const override { return "select"; }
  const auth::Needs& needs() const override { return needs_; }
  bool splits_by_token() const override;
  // select_watch.cc. Returns the rows that this execution selects, if their changes can be watched.
  absl::StatusOr<WatchedRows> Watched(Request& request) const;

 private:
  bool makes_groups() const { return spec_.grouping || spec_.selection.has_aggregates(); }
  bool groups_by_value() const { return spec_.grouping && spec_.grouping->is_by_value(); }
  // One row over everything: there are no pages of it.
  bool makes_one_row() const { return !spec_.grouping && spec_.selection.has_aggregates(); }

  // select_limits.cc. Which rows of a partition decide the result of a statement that makes groups.
  enum class GroupRows : uint8_t { kAll, kFirst, kLast };
  static GroupRows GroupRowsOf(const Spec& spec);

  // One execution under way.
  struct Reading {
    Reading(Request& for_request, Evaluation with, const Spec& spec, RowsResult* result)
        : request(for_request),
          reader(for_request),
          evaluation(std::move(with)),
          answer(for_request, *spec.table, spec.order, result),
          out(result) {}
    Request& request;
    std::unique_ptr<MovingRows> moving;
    RowReader reader;
    Evaluation evaluation;
    Answer answer;
    RowsResult* out;
    GroupRows group_rows =
        GroupRows::kAll;  // With kLast, the reader goes against the statement's order.
  };
  using ReadingPtr = std::unique_ptr<Reading>;

  absl::Status Start(Request& request, PagingState* start) const;
  // False, if the conditions select no row at all.
  absl::StatusOr<bool> SetReaderOptions(Request& request, RowReaderOptions* options) const;
  // Null, if there is nothing to read.
  absl::StatusOr<ReadingPtr> Begin(Request& request) const;
  base::Task<absl::Status> Read(ReadingPtr reading) const;
  void PlanMovingRows(Reading& reading) const;
  base::Task<absl::Status> ReadAsLong(ReadingPtr reading) const;
  base::Task<absl::Status> ReadSerially(Request& request) const;
  // For a table with transactional_mode = 'full'.
  base::Task<absl::Status> ReadInTransaction(Request& request) const;
  // Makes the result of `request` from a copy of `original`, at `level`. Both outlive the function.
  coordinator::Coordinator::StateRead AttemptOf(const Request& original,
                                                coordinator::ConsistencyLevel level,
                                                Request& request) const;
  base::Task<absl::Status> ReadRows(ReadingPtr reading) const;
  base::Task<absl::Status> ReadNearest(ReadingPtr reading) const;
  base::Task<absl::Status> ReadGroups(ReadingPtr reading) const;
  // Returns null unless the statement's rows can be written from their encoded form.
  const Projection* PlanProjection(Reading& reading) const;
  absl::Status AppendRow(Reading& reading, const Projection* projection, const RowView& view) const;
  Grouper MakeGrouper(Reading& reading) const;
  // select_sorted.cc.
  class SortedRead;
  base::Task<absl::Status> ReadSorted(ReadingPtr reading) const;
  // select_limits.cc.
  void PlanGroupRows(Reading& reading) const;
  // Sets the reader's estimates. At most `results_each` rows or groups of a partition are wanted.
  void PlanEstimates(Reading& reading, std::optional<uint64_t> results_each) const;
  // After a page, for the estimates of later ones.
  void NoteRowsRead(Reading& reading) const;
  // select_scan.cc. PlanScan returns false if replicas cannot compute this execution.
  bool PlanScan(Reading& reading, data::ScanCommand* command) const;
  base::Task<absl::Status> ScanGroups(ReadingPtr reading, data::ScanCommand command) const;
  absl::Status AppendScanGroup(Reading& reading, const data::ScanGroup& group) const;
  absl::Status AppendValueGroup(Reading& reading, const data::ScanCommand& command,
                                const data::ScanGroup& group) const;
  // Has the replicas apply those filters of the reader that they can.
  void PlanFilteredRead(Reading& reading) const;
  // Has them leave out the values that the statement does not use.
  void PlanColumns(Reading& reading) const;
  // select_by_value.cc.
  base::Task<absl::Status> GroupByValue(ReadingPtr reading) const;
  base::Task<absl::Status> ReadValueGroups(Reading& reading, ValueGroups* groups) const;
  absl::Status SetGroupPagingState(Reading& reading, const GroupPagingState& state) const;
  uint64_t paging_seed() const;
  void SetPagingState(Reading& reading) const;
  // select_report.cc. Adds the warnings and the last trace step of a finished page.
  void Report(Reading& reading) const;

  const Spec spec_;
  const auth::Needs needs_;
  const bool is_ordered_;
  const std::optional<Projection> projection_;
  const GroupRows group_rows_;
  // Recent executions have read so many rows for each matching row or group. It decides only the sizes of reads.
  mutable std::atomic<uint32_t> rows_per_result_ = 3;
};

}  // namespace tholos::cql
