#include "node/monitor/future_writes.h"

#include <algorithm>

#include "backup/text.h"
#include "base/status_macros.h"
#include "cql/system/cluster_views.h"
#include "cql/text.h"
#include "data/pages.h"
#include "data/types/quote_name.h"
#include "node/monitor/local_reports.h"
#include "node/node_options.h"

namespace tholos::node::monitor {
namespace {

FutureWrites::Row NameOfRow(const data::TableSchema& table, const data::DecoratedKey& key,
                            const data::Row* row) {
  const cql::PartitionName partition{table.id, key.token, key.key};
  FutureWrites::Row name{ShownKey(table, partition), !KeyCondition(table, partition).empty()};
  if (row == nullptr || !name.is_condition) return name;
  const auto values = data::DecodeClustering(table, row->clustering);
  std::string condition = name.key;
  for (size_t i = 0; values.ok() && i < values->size(); ++i) {
    const data::ColumnSchema& column = table.columns[table.partition_key_size() + i];
    base::StrAppend(&condition, " AND ", data::QuoteName(column.name), " = ",
                    column.type.ToCqlLiteral((*values)[i]));
  }
  name.key = cql::Abbreviate(condition, 1000);
  name.is_condition = values.ok() && name.key == condition;
  return name;
}

std::string ColumnsAhead(const data::TableSchema& table, const data::Row& row,
                         data::Timestamp bound) {
  std::string names;
  for (const data::ColumnSchema& column : table.columns) {
    if (column.kind == data::ColumnKind::kStatic &&
        std::ranges::any_of(row.CellsOf(column.id), [bound](const data::Cell& cell) {
          return !cell.tombstone && cell.timestamp > bound;
        }))
      base::StrAppend(&names, names.empty() ? "" : ", ", data::QuoteName(column.name));
  }
  return names;
}

void AddRowsOf(const data::TableSchema& table, const data::Partition& partition,
               data::Timestamp bound, FutureWrites* found) {
  const auto add = [&](const data::Row* row, bool is_deletion) {
    const bool is_static = partition.static_row.has_value() && row == &*partition.static_row;
    FutureWrites::Row name = NameOfRow(table, partition.key, is_static ? nullptr : row);
    if (is_static) name.static_columns = ColumnsAhead(table, *row, bound);
    name.is_deletion = is_deletion;
    // Each page of a partition repeats its tombstone and its static row.
    if (std::ranges::count(found->rows, name.key, &FutureWrites::Row::key) > 0) return;
    if (found->rows.size() == FutureWrites::kRowsMax) {
      found->complete = false;
    } else {
      found->rows.push_back(std::move(name));
    }
  };
  const auto is_ahead = [&](const auto& covering) { return covering.deletion.timestamp > bound; };
  const auto check = [&](const data::Row& row) {
    bool value = row.liveness.timestamp > bound;
    bool deletion = is_ahead(row) || std::ranges::any_of(row.complex_deletions, is_ahead);
    for (const data::Cell& cell : row.cells)
      (cell.tombstone ? deletion : value) |= cell.timestamp > bound;
    if (value || deletion) add(&row, !value);
  };
  if (partition.static_row.has_value()) check(*partition.static_row);
  if (is_ahead(partition) || std::ranges::any_of(partition.range_tombstones, is_ahead))
    add(nullptr, true);
  for (const data::Row& row : partition.rows) check(row);
}

}  // namespace

std::string FutureWrites::Describe() const {
  std::string text = "writes that are dated up to " + backup::ShowTime(newest);
  for (const Row& row : rows)
    base::StrAppend(&text, &row == rows.data() ? cql::kRowsInEvidence : "; ", row.key,
                    row.is_deletion              ? " (a deletion)"
                    : row.static_columns.empty() ? ""
                                                 : " (static " + row.static_columns + ")");
  return complete || rows.empty() ? text : text + "; and maybe more";
}

base::Task<absl::StatusOr<FutureWrites>> FindFutureWrites(
    const ClusterMember& node, storage::Engine& engine, const NodeOptions& options,
    const base::Clock& clock, const data::TableSchema& table, base::Deadline until) {
  // Where the bound is switched off, timestamps need not be times.
  if (options.coordinator.timestamp_ahead_max == absl::InfiniteDuration()) co_return FutureWrites();
  const int64_t now_micros = clock.WallMicros() - node.skew().ErrorMicros();
  const data::Timestamp bound =
      now_micros + absl::ToInt64Microseconds(options.coordinator.timestamp_ahead_max);
  THOLOS_CO_ASSIGN_OR_RETURN(const storage::TableStats stats, co_await engine.Stats(table.id));
  FutureWrites found{.newest = stats.newest};
  if (stats.newest <= bound) co_return found;
  data::Pages pages(engine, {.table = table.id, .now_seconds = now_micros / 1'000'000},
                    base::Deadline::Infinite());
  while (pages.more() && found.complete) {
    THOLOS_CO_ASSIGN_OR_RETURN(const data::ReadResult page, co_await pages.Next());
    for (const data::Partition& partition : page.partitions)
      AddRowsOf(table, partition, bound, &found);
    if (pages.more() && clock.Now() >= until) found.complete = false;
  }
  co_return found;
}

}  // namespace tholos::node::monitor
