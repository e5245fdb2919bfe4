// How a shard's writes keep to the pace of its flushes: what is written waits in memtables and in the
// commit log, and where either is too much, writes are slowed down, and wait in the end.
#include <algorithm>

#include "base/errors.h"
#include "base/strings.h"
#include "storage/disk/disk_budget.h"
#include "storage/shard_engine.h"

namespace tholos::storage {
namespace {

// A start takes a while to read a log that is longer than its bound divided by this, unless the log
// is only one segment and the one that is written now.
constexpr uint64_t kLongPart = 16;
constexpr size_t kUsualWriteBytes = 2 << 10;
constexpr absl::Duration kDelayMax = absl::Seconds(1);
constexpr absl::Duration kLookAgainAfter = absl::Milliseconds(100);

}  // namespace

uint64_t ShardEngine::LogBytesMaxFor(uint64_t flushed_from) const {
  return std::max(2 * flushed_from, 4 * options_.commitlog_segment_bytes);
}

uint64_t ShardEngine::log_bytes_max() const {
  const uint64_t configured = LogBytesMaxFor(options_.commitlog_bytes_max);
  // A flush cannot free the active segment, and one that fails frees nothing.
  const uint64_t used = log_->used_bytes() * layout_.shards;
  if (used <= disk_->log_bytes() || log_->oldest_segment() == 0 || !flush_status_.ok())
    return configured;
  return std::min(configured, 2 * disk_->log_bytes() / layout_.shards);
}

bool ShardEngine::log_is_long() const {
  return log_->used_bytes() > options_.commitlog_bytes_max ||
         (log_->used_bytes() * layout_.shards > disk_->log_bytes() && log_->oldest_segment() != 0);
}

bool ShardEngine::log_takes_long() const {
  return log_->used_bytes() >
         std::max(2 * options_.commitlog_segment_bytes, options_.commitlog_bytes_max / kLongPart);
}

bool ShardEngine::is_full() const {
  return budget_->is_full() || log_->used_bytes() >= log_bytes_max();
}

// Memtables are full at twice the size at which they are flushed. Light owners get an eighth more, but no more of the disk.
bool ShardEngine::HasReserveForLightWrites() const {
  return budget_->bytes() < budget_->bytes_max() / 4 * 9 && log_->used_bytes() < log_bytes_max();
}

absl::Duration ShardEngine::DelayOf(size_t bytes) const {
  absl::Duration delay = WriteDelay(budget_->bytes(), budget_->bytes_max());
  if (log_is_long()) delay = std::max(delay, WriteDelay(log_->used_bytes(), log_bytes_max() / 2));
  return ScaledDelay(delay, bytes);
}

// As many writers of larger writes bring more, so each waits longer.
absl::Duration ShardEngine::ScaledDelay(absl::Duration delay, size_t bytes) {
  if (delay == absl::ZeroDuration() || bytes <= kUsualWriteBytes) return delay;
  const double larger = static_cast<double>(bytes) / kUsualWriteBytes;
  return std::min(delay * larger, kDelayMax);
}

base::Task<absl::Status> ShardEngine::SlowDown(absl::Duration delay, base::Deadline deadline) {
  metrics_.delayed_writes.Add();
  metrics_.write_delay_microseconds.Add(static_cast<uint64_t>(absl::ToInt64Microseconds(delay)));
  const base::MonotonicTime until = deps_.clock.Now() + delay;
  co_await jobs_.SleepUntil(std::min(until, deadline));
  if (jobs_.stopping()) co_return absl::UnavailableError("storage: the node is stopping");
  co_return CheckDeadline(deadline);
}

base::Task<absl::Status> ShardEngine::WaitForFlush(base::Deadline deadline, uint64_t bytes) {
  const bool is_light = writing_.IsLight(base::CurrentOwner().account());
  if (waiting_bytes_ + bytes > (is_light ? 2 : 1) * kWaitingBytesMax) {
    co_return base::Overloaded("storage: flushes are behind, and too many writes wait for them");
  }
  waiting_bytes_ += bytes;
  ++waiting_writes_;
  bool in_time = true;
  while (in_time && !jobs_.stopping() && is_full() && !budget_->disk_full()) {
    flush_wanted_.Set();
    // Waking this shard would end this very wait.
    if (const auto pick = budget_->ShardToFlush(); pick.has_value() && *pick != shard_)
      budget_->Wake(*pick);
    memory_freed_.Reset();
    // No event tells of a larger budget, or of another shard's full disk.
    in_time =
        co_await memory_freed_.WaitUntil(std::min(deadline, deps_.clock.Now() + kLookAgainAfter)) ||
        deps_.clock.Now() < deadline;
  }
  waiting_bytes_ -= bytes;
  --waiting_writes_;
  if (jobs_.stopping()) co_return absl::UnavailableError("storage: the node is stopping");
  THOLOS_CO_RETURN_IF_ERROR(CheckDeadline(deadline));
  if (!is_full()) co_return absl::OkStatus();
  co_return absl::ResourceExhaustedError(
      base::StrCat("storage: ", budget_->is_full() ? "memtables are" : "the commit log is",
                   " full and cannot be flushed: ",
                   flush_status_.ok() ? "no space is left for another shard's"
                                      : base::ToStd(flush_status_.message())));
}

}  // namespace tholos::storage
