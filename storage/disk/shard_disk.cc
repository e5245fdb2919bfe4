// How a shard keeps within the disk budget. Near the limit, writes slow down to the pace at which compactions free space. At
// the limit they wait if room is about to come, and are refused otherwise.
#include <algorithm>
#include <bit>
#include <utility>

#include "base/no_space.h"
#include "base/status_macros.h"
#include "data/codec.h"
#include "storage/disk/disk_budget.h"
#include "storage/shard_engine.h"

namespace tholos::storage {
namespace {

constexpr absl::Duration kDiskDelayMax = absl::Milliseconds(40);
constexpr absl::Duration kDiskWaitMax = absl::Seconds(5);
constexpr absl::Duration kDiskPollInterval = absl::Milliseconds(50);
// Each flush of deletes may start a merge of the whole table.
constexpr absl::Duration kDeletesFlushInterval = absl::Seconds(5);

}  // namespace

bool OnlyDeletes(std::string_view mutation) {
  const auto deletes = [](const data::Row& row) {
    return row.liveness.empty() && std::ranges::all_of(row.cells, &data::Cell::tombstone);
  };
  const absl::StatusOr<data::Mutation> decoded = data::DecodeMutation(mutation);
  return decoded.ok() && deletes(decoded->update.static_row.value_or(data::Row())) &&
         std::ranges::all_of(decoded->update.rows, deletes);
}

base::Task<absl::Status> ShardEngine::WaitForDisk(DiskUse use, std::string_view mutation,
                                                  base::Deadline deadline) {
  if (use == DiskUse::kState) co_return absl::OkStatus();
  const auto admitted = [&] {
    return disk_->space().Admits(use, mutation.size() + log_->pending_bytes());
  };
  // The refusal must reach the client before its timeout.
  const base::MonotonicTime start = deps_.clock.Now();
  const base::Deadline patience =
      start + ((std::min<base::Deadline>(deadline, start + (2 * kDiskWaitMax)) - start) / 2);
  if (const double pressure = disk_->space().Backpressure();
      pressure > 0 && use == DiskUse::kData && admitted()) {
    const absl::Duration delay = ScaledDelay(kDiskDelayMax * pressure * pressure, mutation.size());
    THOLOS_CO_RETURN_IF_ERROR(co_await SlowDown(std::min(delay, patience - start), deadline));
  }
  if (use >= DiskUse::kReadRepair && !(has_unflushed_deletes_ && admitted()) &&
      OnlyDeletes(mutation)) {
    use = DiskUse::kDeletion;
    has_unflushed_deletes_ = true;
    flush_wanted_.Set();
  }
  if (!admitted()) co_await disk_->Refresh(kDiskPollInterval);
  while (!admitted()) {
    flush_wanted_.Set();
    if (budget_->disk_full() ||
        !disk_->space().AfterBackgroundWork().Admits(use, mutation.size()) ||
        deps_.clock.Now() >= patience || waiting_bytes_ + mutation.size() > kWaitingBytesMax)
      co_return base::WithNoSpaceMark(disk_->Refusal(use));
    waiting_bytes_ += mutation.size();
    ++waiting_writes_;
    const absl::Status waited = co_await SlowDown(kDiskPollInterval, deadline);
    waiting_bytes_ -= mutation.size();
    --waiting_writes_;
    if (!waited.ok()) co_return waited;
  }
  co_return CheckDeadline(deadline);
}

void ShardEngine::ReportDiskUsage() {
  disk_->Report(shard_, jobs_.stopping() ? DiskBudget::ShardUsage()
                                         : DiskBudget::ShardUsage{.stored = sstable_bytes_,
                                                                  .unflushed = memtable_bytes_,
                                                                  .reclaimable = reclaimable_bytes_,
                                                                  .freeing = freeing_bytes_});
}

// A flush frees commit log segments, and lets compactions see overwrites and deletes.
void ShardEngine::FlushIfDiskIsFull() {
  if (disk_->HasPlentyFor(0) && !has_unflushed_deletes_) return;
  const DiskSpace space = disk_->space();
  const absl::Duration since = deps_.clock.Now() - flushed_for_space_at_;
  const bool frees =
      space.full && std::cmp_greater(2 * memtable_bytes_ * layout_.shards, space.Unit());
  if (!(frees && since >= kDiskPollInterval) &&
      !(has_unflushed_deletes_ && since >= kDeletesFlushInterval))
    return;
  // A delete that is still in the commit log's queue needs the next flush.
  has_unflushed_deletes_ = has_unflushed_deletes_ && log_->pending_bytes() > 0;
  flushed_for_space_at_ = deps_.clock.Now();
  flush_before_ = log_->next_position();
}

// A quarter of what the log may hold.
base::Task<uint64_t> ShardEngine::NextSegmentBytes() {
  co_await disk_->Refresh();
  const uint64_t most = options_.commitlog_segment_bytes;
  const uint64_t least = std::max<uint64_t>(most / 128, 2 * base::File::kBlockBytes);
  co_return std::min(most,
                     std::bit_floor(std::max(least, disk_->log_bytes() / layout_.shards / 4)));
}

}  // namespace tholos::storage
