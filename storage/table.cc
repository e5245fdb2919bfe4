#include "storage/table.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/compaction/garbage.h"
#include "storage/disk/disk_budget.h"
#include "storage/shards/index_links.h"

namespace tholos::storage {

using base::Task;

Table::Table(TableOptions options, TableDeps deps, std::shared_ptr<TableFiles> files,
             std::shared_ptr<const data::TableSchema> schema)
    : options_(std::move(options)),
      deps_(deps),
      disk_(DiskBudget::OrUnlimited(deps.disk, deps.fs, deps.clock)),
      files_(std::move(files)),
      slice_(SliceOf(files_->layout(), options_.shard)),
      active_(std::make_shared<Memtable>()) {
  SetSchema(std::move(schema));
}

Table::~Table() = default;

void Table::SetSchema(std::shared_ptr<const data::TableSchema> schema) {
  if (schema == schema_) return;
  schema_ = std::move(schema);
  dropped_ = data::DroppedCells(*schema_);
  const data::TableOptions& options = schema_->options;
  strategy_ = sstable::ParseCompactionStrategy(options.compaction);
  compression_ = sstable::ParseCompression(options.compression);
  cached_rows_ = CachedRows::Make(deps_.row_cache, options);
  if (indexes_ == nullptr && !data::IndexesOf(*schema_).empty()) {
    indexes_ = std::make_unique<TableIndexes>(
        TableIndexes::Options{.table_directory = files_->directory(),
                              .prefix = IndexDirectoryPrefix(files_->layout(), options_.shard),
                              .table = schema_->id,
                              .faults = options_.faults,
                              .build_bytes_max = options_.index_build_bytes_max},
        TableIndexes::Deps{deps_.executor, disk_->files(DiskUse::kFlush), deps_.random,
                           deps_.caches.blocks, deps_.caches.files.get(),
                           deps_.caches.filters.get()});
  }
  if (indexes_ != nullptr) {
    indexes_->SetSchema(*schema_, frozen_.size(), active_->empty());
  }
}

void Table::BeginStop() {
  stopping_ = true;
  closed_.Update(absl::UnavailableError("storage: the node is stopping"));
  cancel_compactions_ = true;
  indexes_built_.Pulse();
}

void Table::BeginDiscard() {
  closed_ = absl::NotFoundError(base::StrCat("no table with id ", schema_->id.ToString()));
  BeginStop();
  if (indexes_ != nullptr) indexes_->CancelBuilds();
}

Task<void> Table::Stop() {
  BeginStop();
  co_await AwaitEndOfCut();
  auto no_flush = co_await flushing_.Acquire(1);
  auto no_compaction = co_await compacting_.Acquire(kCompactionsMax);
  active_ = std::make_shared<Memtable>();
  frozen_.clear();
  deps_.metrics.sstables.Add(-static_cast<int64_t>(parts_.size()));
  deps_.metrics.sstable_bytes.Add(-static_cast<int64_t>(sstable_bytes() + dropped_bytes()));
  parts_.clear();
  borrowed_.clear();
  Publish();
}

int64_t Table::Apply(const data::MutationView& update, LogPosition position,
                     const Lookahead* ahead) {
  const uint64_t before = active_bytes();
  active_->Apply(update, position, ahead == nullptr ? nullptr : &ahead->hint());
  for (PurgeWatch& watch : purge_watches_) watch.NoteWrite(update.token(), update.min_timestamp());
  if (cached_rows_ != nullptr) cached_rows_->Applied(update);
  if (indexes_ != nullptr) indexes_->Apply(update);
  return static_cast<int64_t>(active_bytes()) - static_cast<int64_t>(before);
}

std::optional<LogPosition> Table::first_unflushed() const {
  if (!frozen_.empty()) return frozen_.front().memtable->first_position();
  return active_->first_position();
}

uint64_t Table::memtable_bytes() const {
  uint64_t bytes = active_->bytes() + (indexes_ == nullptr ? 0 : indexes_->bytes());
  for (const Frozen& frozen : frozen_) bytes += frozen.memtable->bytes();
  return bytes;
}

TableStats Table::Stats() const {
  TableStats stats{
      .memtable_bytes = memtable_bytes(),
      .sstables = sstables(),
      .sstable_bytes = sstable_bytes(),
      .flushes = flushes_,
      .pending_flushes = frozen_.size(),
      .pending_compactions =
          DueCompactions().size() +
          (view_->shared_bytes > 0 && compacts_by_itself_ && strategy_.enabled ? 1 : 0),
      .compacts_by_itself = compacts_by_itself_,
      .reads = read_times_,
      .writes = write_times_,
      .sstables_per_read = sstables_per_read_,
      .dropped_bytes = dropped_bytes()};
  stats.has_flushed_writes = flushed_before_ != LogPosition();
  stats.has_writes = stats.has_flushed_writes || first_unflushed().has_value();
  stats.newest = active_->max_timestamp();
  for (const Frozen& frozen : frozen_)
    stats.newest = std::max(stats.newest, frozen.memtable->max_timestamp());
  const int64_t gc_before = parts_.empty() ? 0 : GcBeforeSeconds();
  for (const Part& part : parts_) {
    const sstable::TableMetadata& metadata = part.table->metadata();
    const sstable::TableStatistics& statistics = metadata.statistics;
    // What other shards hold of the file is theirs to tell.
    const double share = part.whole
                             ? 1
                             : static_cast<double>(part.bytes) /
                                   static_cast<double>(std::max<uint64_t>(1, metadata.file_bytes));
    const auto held = [share](uint64_t n) {
      return static_cast<uint64_t>(share * static_cast<double>(n));
    };
    stats.sstable_bytes_max = std::max(stats.sstable_bytes_max, metadata.file_bytes);
    stats.newest = std::max(stats.newest, statistics.max_timestamp);
    stats.raw_data_bytes += held(statistics.raw_data_bytes);
    stats.partitions += held(statistics.partitions);
    stats.cells += held(statistics.cells);
    stats.rows += held(statistics.rows);
    stats.tombstones += held(statistics.tombstones);
    stats.droppable_tombstones += held(static_cast<uint64_t>(
        std::llround(sstable::DeadShare(statistics, gc_before) *
                     static_cast<double>(std::max(statistics.cells, statistics.tombstones)))));
    stats.partition_bytes.Merge(statistics.partition_bytes);
    stats.partition_cells.Merge(statistics.partition_cells);
    stats.filter_bytes += part.table->filter_bytes();
    stats.index_bytes += part.table->memory_bytes() - part.table->filter_bytes();
  }
  return stats;
}

}  // namespace tholos::storage
