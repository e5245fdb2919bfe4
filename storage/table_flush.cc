// Memtables to SSTables, and truncation.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/changes/change_log.h"
#include "storage/disk/disk_budget.h"
#include "storage/flush.h"
#include "storage/table.h"

namespace tholos::storage {

using base::Task;

namespace {

Task<absl::StatusOr<bool>> HasDroppedCells(std::shared_ptr<const Memtable> memtable,
                                           const data::DroppedCells& dropped) {
  constexpr uint64_t kItemsBetweenYields = 512;
  const auto source = MemtableSource(std::move(memtable), data::Selection::Everything());
  for (uint64_t items = 0;;) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool more, co_await source->NextPartition());
    if (!more) co_return false;
    if (const auto& row = source->partition().static_row; row.has_value() && dropped.AreIn(*row))
      co_return true;
    for (data::Item item = data::Item::kRow; item != data::Item::kEnd;) {
      THOLOS_CO_ASSIGN_OR_RETURN(item, co_await source->NextItem());
      if (item == data::Item::kRow && dropped.AreIn(source->row())) co_return true;
      if (++items % kItemsBetweenYields == 0) co_await base::Yield();
    }
  }
}

}  // namespace

void Table::Freeze(LogPosition end) {
  if (active_->empty()) return;
  frozen_.push_back({std::exchange(active_, std::make_shared<Memtable>()), end});
  if (indexes_ != nullptr) indexes_->Freeze();
  Publish();
}

Task<absl::Status> Table::Flush(std::function<LogPosition()> log_end) {
  if (cut_.has_value()) co_await AwaitEndOfCut();
  const uint64_t cuts = cuts_begun_;
  auto lock = co_await flushing_.Acquire(1);
  flushes_for_purge_ = false;
  if (stopping_) co_return absl::OkStatus();
  // What an earlier attempt left goes first: at most one more memtable is frozen at a time.
  THOLOS_CO_RETURN_IF_ERROR(co_await FlushFrozen());
  // A cut since the call has frozen all that the caller wants flushed.
  if (cuts == cuts_begun_) Freeze(log_end());
  co_return co_await FlushFrozen();
}

Task<absl::Status> Table::FlushFrozen() {
  while (!frozen_.empty() && (!cut_.has_value() || frozen_.front().end <= *cut_))
    THOLOS_CO_RETURN_IF_ERROR(co_await FlushOldest());
  co_return absl::OkStatus();
}

void Table::BeginCut(LogPosition end) {
  THOLOS_CHECK(!cut_.has_value());
  Freeze(end);
  cut_ = end;
  ++cuts_begun_;
}

Task<absl::Status> Table::FlushCut() {
  const auto lock = co_await flushing_.Acquire(1);
  if (stopping_)
    co_return closed_.ok() ? absl::UnavailableError("storage: the table is closing") : closed_;
  co_return co_await FlushFrozen();
}

void Table::EndCut() {
  cut_.reset();
  cut_ended_.Pulse();
}

Task<void> Table::AwaitEndOfCut() {
  while (cut_.has_value()) co_await cut_ended_.Wait();
}

// Without clustering columns, every read of a partition needs all files that have it.
bool Table::WritesPartitionMarks() const {
  return schema_->clustering_size() > 0 && deps_.reconciled != nullptr &&
         deps_.reconciled->AllReadNewestStatistics();
}

Task<absl::Status> Table::FlushOldest() {
  THOLOS_CO_RETURN_IF_ERROR(co_await files_->EnsureDirectory());
  if (const auto changes = change_log_) THOLOS_CO_RETURN_IF_ERROR(co_await changes->Sync());
  const Frozen frozen = frozen_.front();
  sstable::WriterOptions options;
  options.directory = files_->directory();
  options.generation = files_->NextGeneration();
  options.file_id = deps_.random.Next();
  // A file without the mark is rewritten at once.
  if (const data::DroppedCells dropped = dropped_; !dropped.empty()) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool has_any,
                               co_await HasDroppedCells(frozen.memtable, dropped));
    if (!has_any) options.file_id = dropped.MarkFileId(options.file_id, options.generation);
  }
  options.table = schema_->id;
  options.block_bytes = compression_.block_bytes;
  options.clustering_bounds = true;
  options.partition_marks = WritesPartitionMarks();
  // Only a file whose values all expire has a use for it.
  if (const int64_t expiry = frozen.memtable->latest_expiry();
      expiry != data::kNoExpiry && deps_.reconciled != nullptr &&
      deps_.reconciled->AllReadNewestStatistics())
    options.merged_expiry = expiry;
  // Memory is waiting: the slow algorithm is for what a compaction has sorted out.
  options.compression = compression_.algorithm == sstable::Compression::kNone
                            ? sstable::Compression::kNone
                            : sstable::Compression::kLz4;
  const uint64_t generation = options.generation;
  auto write = WriteMemtable(disk_->files(DiskUse::kFlush), options, frozen.memtable);
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<sstable::TableMetadata> written,
                             co_await base::RunOn(deps_.executor.background(), std::move(write)));
  TableFiles::Change change{.shard = options_.shard, .flushed_before = frozen.end};
  std::optional<Part> part;
  if (written.has_value()) {
    const LiveTable live = WrittenBy(files_->layout(), options_.shard, generation, slice_);
    if (indexes_ != nullptr) co_await indexes_->WriteOldestFrozen(live);
    auto opened = co_await OpenPart(live);
    if (!opened.ok()) {
      ForgetIndexesOf({generation});
      co_await files_->Discard({generation});
      co_return opened.status();
    }
    part = *std::move(opened);
    change.added = {generation};
    co_await BackUp(generation);
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await files_->Install(std::move(change)));
  flushed_before_ = frozen.end;
  frozen_.pop_front();
  if (indexes_ != nullptr) indexes_->DropOldestFrozen();
  if (part.has_value()) Adopt(*std::move(part));
  Publish();
  if (!written.has_value()) co_return absl::OkStatus();
  if (drop_.has_value() && frozen.end > drop_->end) drop_->later.push_back(generation);
  flush_bytes_average_ = flush_bytes_average_ == 0
                             ? written->file_bytes
                             : (7 * flush_bytes_average_ + written->file_bytes) / 8;
  ++flushes_;
  deps_.metrics.flushes.Add();
  deps_.metrics.flushed_bytes.Add(written->file_bytes);
  co_return absl::OkStatus();
}

// If backups are asked for. One that fails must not keep memory from being freed.
Task<void> Table::BackUp(uint64_t generation) {
  if (!options_.incremental_backups || !schema_->options.incremental_backups) co_return;
  absl::Status linked = co_await files_->Backup(generation);
  if (linked.ok()) co_return;
  deps_.log.Warning("storage",
                    base::StrCat("no incremental backup of ", schema_->QualifiedName(),
                                 ", generation ", generation, ": ", base::ToStd(linked.message())));
}

// Truncation -------------------------------------------------------------------------------------

Task<absl::StatusOr<TableFiles::Change>> Table::BeginTruncate(std::function<LogPosition()> log_end,
                                                              bool flush) {
  co_await AwaitEndOfCut();
  Pause pause;
  pause.flushing = co_await flushing_.Acquire(1);
  co_await PauseCompactions(&pause);
  if (stopping_) co_return absl::UnavailableError("storage: the table is closing");
  const LogPosition end = log_end();
  Freeze(end);
  while (flush && !frozen_.empty()) THOLOS_CO_RETURN_IF_ERROR(co_await FlushOldest());
  TableFiles::Change change{.shard = options_.shard, .flushed_before = end};
  change.removed = unopened_;
  for (const Part& part : parts_) change.removed.push_back(part.generation());
  truncate_end_ = end;
  pause_ = std::move(pause);
  co_return change;
}

void Table::EndTruncate(bool truncated) {
  if (!pause_.has_value()) return;
  if (truncated) {
    frozen_.clear();
    if (indexes_ != nullptr) indexes_->DropFrozen();
    std::vector<uint64_t> all;
    for (const Part& part : parts_) all.push_back(part.generation());
    Remove(all);
    borrowed_.clear();
    if (cached_rows_ != nullptr) cached_rows_->Clear();
    // What was damaged is gone, too.
    unopened_.clear();
    damage_ = absl::OkStatus();
    failed_inputs_.clear();
    compaction_failures_ = 0;
    flushed_before_ = *std::exchange(truncate_end_, std::nullopt);
    Publish();
  }
  pause_.reset();
}

}  // namespace tholos::storage
