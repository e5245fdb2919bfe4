#include "storage/table_stats.h"

#include <algorithm>

namespace tholos::storage {

void RequestTimes::Took(absl::Duration time) {
  ++timed_;
  total_micros_ += absl::ToDoubleMicroseconds(time);
  micros_.Add(static_cast<uint64_t>(std::max<int64_t>(0, absl::ToInt64Microseconds(time))));
}

void RequestTimes::Merge(const RequestTimes& other) {
  count_ += other.count_;
  timed_ += other.timed_;
  total_micros_ += other.total_micros_;
  micros_.Merge(other.micros_);
}

std::optional<double> RequestTimes::mean_micros() const {
  if (timed_ == 0) return std::nullopt;
  return total_micros_ / static_cast<double>(timed_);
}

void TableStats::Merge(const TableStats& other) {
  memtable_bytes += other.memtable_bytes;
  sstables += other.sstables;
  sstable_bytes += other.sstable_bytes;
  sstable_bytes_max = std::max(sstable_bytes_max, other.sstable_bytes_max);
  raw_data_bytes += other.raw_data_bytes;
  partitions += other.partitions;
  cells += other.cells;
  rows += other.rows;
  dropped_bytes += other.dropped_bytes;
  tombstones += other.tombstones;
  newest = std::max(newest, other.newest);
  droppable_tombstones += other.droppable_tombstones;
  filter_bytes += other.filter_bytes;
  index_bytes += other.index_bytes;
  partition_bytes.Merge(other.partition_bytes);
  partition_cells.Merge(other.partition_cells);
  has_writes |= other.has_writes;
  has_flushed_writes |= other.has_flushed_writes;
  flushes += other.flushes;
  pending_flushes += other.pending_flushes;
  pending_compactions += other.pending_compactions;
  compacts_by_itself &= other.compacts_by_itself;
  reads.Merge(other.reads);
  writes.Merge(other.writes);
  sstables_per_read.Merge(other.sstables_per_read);
}

}  // namespace tholos::storage
