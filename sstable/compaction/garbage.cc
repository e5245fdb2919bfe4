#include "sstable/compaction/garbage.h"

#include <algorithm>

namespace tholos::sstable {
namespace {

using Inputs = std::vector<CompactionCandidate>;

constexpr uint64_t kGarbageMergeBytesMax = uint64_t{16} << 30;

bool HoldsBack(const CompactionCandidate& other, const CompactionCandidate& table,
               const PickerState& state) {
  return other.generation != table.generation && other.tokens.Overlaps(table.tokens) &&
         other.min_timestamp <= table.max_timestamp &&
         other.max_local_deletion_seconds >=
             std::max(state.gc_before_seconds, state.expired_before_seconds);
}

// The share of the table's write times in which a compaction of `inputs` may purge.
double PurgeableShare(const CompactionCandidate& table, const Inputs& inputs,
                      const PickerState& state) {
  data::Timestamp oldest = state.memtable_min_timestamp;
  for (const CompactionCandidate& other : state.tables) {
    if (HoldsBack(other, table, state) &&
        std::ranges::count(inputs, other.generation, &CompactionCandidate::generation) == 0)
      oldest = std::min(oldest, other.min_timestamp);
  }
  if (oldest > table.max_timestamp) return 1;
  const auto first = static_cast<double>(table.min_timestamp);
  return std::max(0.0, (static_cast<double>(oldest) - first) /
                           (static_cast<double>(table.max_timestamp) - first + 1));
}

// The share of the other inputs that the deletions of the first may cover. A partition without cells may be deleted whole.
double CoveredShare(const Inputs& inputs, bool by_rows) {
  const CompactionCandidate& table = inputs.front();
  double rows = 1;
  double partitions = 1;
  for (size_t i = 1; i < inputs.size(); ++i) {
    rows += static_cast<double>(inputs[i].rows);
    partitions += static_cast<double>(inputs[i].partitions);
  }
  const uint64_t whole = std::min(table.deletions, table.partitions_without_cells);
  return std::min(1.0, std::max(by_rows ? static_cast<double>(table.deletions) / rows : 0,
                                static_cast<double>(whole) / partitions));
}

// Averages miss two cases: one large partition is deleted, or rows without a TTL were overwritten by ones that have expired.
double SkewedShare(const Inputs& inputs, const CompactionCandidate& other) {
  const CompactionCandidate& table = inputs.front();
  const bool deletes_partitions = std::min(table.deletions, table.partitions_without_cells) > 0;
  double share = deletes_partitions ? other.largest_partition : 0;
  if (table.droppable >= 1 && other.droppable == 0 &&
      other.max_local_deletion_seconds == data::kNoExpiry) {
    double rows = 1;
    for (size_t i = 1; i < inputs.size(); ++i) rows += static_cast<double>(inputs[i].rows);
    share =
        std::max(share, static_cast<double>(table.rows + table.partitions_without_cells) / rows);
  }
  return std::min(1.0, share);
}

bool FreesEnough(const Inputs& inputs, const PickerState& state,
                 const CompactionStrategy& strategy) {
  // Windows are merged only for deleted partitions and ranges. Inserts of nulls leave a tombstone in every row.
  const double covered = CoveredShare(inputs, /*by_rows=*/strategy.window_micros == 0);
  double freed = 0;
  uint64_t bytes = 0;
  for (const CompactionCandidate& input : inputs) {
    const double purged = std::min(input.droppable, PurgeableShare(input, inputs, state));
    freed +=
        static_cast<double>(input.bytes) *
        std::max({purged, input.expired_values,
                  &input == inputs.data() ? 0 : std::max(covered, SkewedShare(inputs, input))});
    bytes += input.bytes;
  }
  return (inputs.size() == 1 || bytes <= kGarbageMergeBytesMax) &&
         freed > strategy.tombstone_threshold * static_cast<double>(bytes);
}

double ItemsOf(const TableStatistics& statistics) {
  return static_cast<double>(
      std::max<uint64_t>({1, statistics.cells + statistics.rows, statistics.drop_times.total()}));
}

}  // namespace

double DeadShare(const TableStatistics& statistics, int64_t seconds) {
  if (statistics.max_local_deletion_seconds < seconds) return 1;
  return static_cast<double>(statistics.drop_times.Before(seconds)) / ItemsOf(statistics);
}

double ValueShare(const TableStatistics& statistics) {
  constexpr double kBytesBesideValue = 20;
  if (statistics.cells == 0) return 0;
  return std::max(0.0, 1 - (kBytesBesideValue * ItemsOf(statistics) /
                            static_cast<double>(statistics.raw_data_bytes + 1)));
}

bool MayDropUnread(const CompactionCandidate& table, const PickerState& state) {
  return table.max_local_deletion_seconds < state.gc_before_seconds &&
         table.max_timestamp < state.memtable_min_timestamp &&
         std::ranges::none_of(
             state.tables,
             [&](const CompactionCandidate& other) { return HoldsBack(other, table, state); });
}

Inputs InputsToFreeGarbageOf(const CompactionCandidate& table, const PickerState& state,
                             const CompactionStrategy& strategy) {
  Inputs inputs = {table};
  if (table.has_dropped_columns) return inputs;
  const bool is_much =
      std::max(table.droppable, table.expired_values) > strategy.tombstone_threshold;
  if (table.recently_written || (!is_much && table.deletions == 0)) return {};
  // A window waits if all of it is about to expire, or to go.
  const auto ends_soon_after = [&](int64_t seconds) {
    return table.max_local_deletion_seconds >= seconds &&
           table.max_local_deletion_seconds < seconds + strategy.tombstone_interval_seconds;
  };
  if (strategy.window_micros > 0 &&
      (ends_soon_after(state.gc_before_seconds) || ends_soon_after(state.expired_before_seconds)))
    return {};
  if (FreesEnough(inputs, state, strategy)) return inputs;
  for (const CompactionCandidate& other : state.tables) {
    const bool is_later_window =
        strategy.window_micros > 0 && other.max_timestamp > table.max_timestamp;
    if (HoldsBack(other, table, state) && !is_later_window && !other.busy &&
        !other.recently_written && inputs.size() < strategy.tables_max)
      inputs.push_back(other);
  }
  if (FreesEnough(inputs, state, strategy)) return inputs;
  return strategy.tombstones_unchecked && is_much ? Inputs{table} : Inputs();
}

}  // namespace tholos::sstable
