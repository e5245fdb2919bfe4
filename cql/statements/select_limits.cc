// How many rows a SELECT asks the replicas for, where filters or groups lie between the rows and its limits.
#include <algorithm>
#include <atomic>
#include <optional>

#include "cql/statements/select_plan.h"
#include "cql/system_tables.h"
#include "data/schema/compact.h"

namespace tholos::cql {
namespace {

// No read is larger, whatever the estimate.
constexpr uint64_t kRowsPerResultMax = kPageRowsDefault;

bool IsSameInAllRows(const ColumnRef& column) {
  return column.kind == data::ColumnKind::kPartitionKey || column.kind == data::ColumnKind::kStatic;
}

// Within a partition, the selected rows are in the order of this column's values. Without a partition key, `=` may be answered by
// an index that takes several stored values for equal.
bool OrdersRows(const ColumnRef& column, const Restrictions& where) {
  if (column.kind != data::ColumnKind::kClustering) return false;
  if (column.index > 0 && !where.has_partition_keys()) return false;
  for (size_t earlier = 0; earlier < column.index; ++earlier)
    if (!where.IsClusteringEqual(earlier)) return false;
  return true;
}

}  // namespace

// A column beside aggregates has the value of the group's first row. The extremes of the column that orders the rows are in the
// first and the last one. In a compact table those rows may lack the column.
SelectPlan::GroupRows SelectPlan::GroupRowsOf(const Spec& spec) {
  using enum GroupRows;
  if (!spec.grouping && !spec.selection.has_aggregates()) return kAll;
  if (spec.grouping && !spec.grouping->is_by_partition()) return kAll;
  if (spec.distinct) return kFirst;
  if (spec.viewed || HasOwnReader(*spec.table) || data::IsCompact(*spec.table) ||
      spec.table->clustering_size() == 0)
    return kAll;
  ptrdiff_t of_last_row = 0;
  for (const AggregateCall& call : spec.selection.aggregates()) {
    const bool is_max = call.function->name == "max";
    if (!call.column || (!is_max && call.function->name != "min")) return kAll;
    if (IsSameInAllRows(*call.column)) continue;
    if (!OrdersRows(*call.column, spec.where)) return kAll;
    const bool ascends = call.column->column->descending == spec.reversed;
    of_last_row += is_max == ascends ? 1 : 0;
  }
  if (of_last_row == 0) return kFirst;
  const ptrdiff_t of_any_row = std::ranges::count_if(spec.selection.columns(), IsSameInAllRows);
  const bool needs_first_row = of_last_row + of_any_row < std::ssize(spec.selection.columns());
  return needs_first_row || spec.order.sorts() ? kAll : kLast;
}

void SelectPlan::PlanGroupRows(Reading& reading) const {
  reading.group_rows = group_rows_;
  if (group_rows_ != GroupRows::kLast) return;
  RowReaderOptions& options = reading.reader.options();
  const std::optional<data::Position>& after = reading.reader.state().after;
  // Indexes and scans of a token range only go forward. A position inside a partition is in the statement's order.
  if ((!options.by_key && !options.filters.empty()) || (after && after->clustering)) {
    reading.group_rows = GroupRows::kAll;
  } else if (!reading.request.services->faults.Has("extreme_of_first_row")) {
    options.reversed = !options.reversed;
  }
}

void SelectPlan::PlanEstimates(Reading& reading, std::optional<uint64_t> results_each) const {
  RowReaderOptions& options = reading.reader.options();
  const bool takes_one_row = reading.group_rows != GroupRows::kAll;
  const bool has_long_groups = makes_groups() && !takes_one_row;
  if (has_long_groups && makes_one_row()) return;
  // Nearly all rows that an index finds meet its condition.
  const bool filters = options.filters.size() > (options.index ? 1 : 0);
  if (filters || has_long_groups) {
    const uint32_t recent = rows_per_result_.load(std::memory_order_relaxed);
    options.rows_per_result = recent + (recent / 2);
  }
  if (takes_one_row) results_each = 1;
  // The first row of one more group ends the last one.
  const uint64_t rows = (std::min<uint64_t>(results_each.value_or(UINT32_MAX), UINT32_MAX) *
                         std::max(options.rows_per_result, 1U)) +
                        (has_long_groups ? 1 : 0);
  options.partition_rows = static_cast<uint32_t>(std::min<uint64_t>(rows, UINT32_MAX));
}

// Too small a read costs another one, so the estimate rises at once, and falls by a quarter each time.
void SelectPlan::NoteRowsRead(Reading& reading) const {
  RowReader& reader = reading.reader;
  if (reader.options().rows_per_result == 0 || reader.considered() == 0) return;
  const bool counts_groups = makes_groups() && reading.group_rows == GroupRows::kAll;
  const uint64_t results =
      std::max<uint64_t>(1, counts_groups ? reading.answer.rows() : reader.matches());
  const uint32_t recent = rows_per_result_.load(std::memory_order_relaxed);
  const auto estimate = static_cast<uint32_t>(std::clamp<uint64_t>(
      (reader.considered() + results - 1) / results, recent * 3 / 4, kRowsPerResultMax));
  if (estimate != recent) rows_per_result_.store(estimate, std::memory_order_relaxed);
}

}  // namespace tholos::cql
