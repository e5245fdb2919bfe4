// What a shard does by itself: flushes, compactions, and opening again what could not be opened.
#include <algorithm>
#include <bit>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/disk/disk_budget.h"
#include "storage/shard_engine.h"

namespace tholos::storage {
namespace {

constexpr absl::Duration kFlushRetryDelay = absl::Seconds(1);
constexpr absl::Duration kQuietTime = absl::Minutes(1);
constexpr absl::Duration kExpiryLook = absl::Minutes(1);
constexpr absl::Duration kTightDiskInterval = absl::Seconds(1);
constexpr absl::Duration kShortDiskInterval = absl::Seconds(10);
constexpr absl::Duration kIndexRetryDelay = absl::Seconds(5);
constexpr absl::Duration kIndexProgressPeriod = absl::Seconds(1);
constexpr absl::Duration kOpenAgainDelay = absl::Seconds(10);
constexpr absl::Duration kShareMemoryEvery = absl::Seconds(1);

}  // namespace

std::vector<ShardEngine::TablePtr> ShardEngine::AllTables() const {
  std::vector<TablePtr> all;
  for (const auto& [id, table] : tables_) all.push_back(table);
  return all;
}

// The largest if memory is short and no other shard has a larger one; the one that holds the log
// back if that is too long or was long at the start; nothing otherwise.
ShardEngine::TablePtr ShardEngine::PickForFlush() const {
  TablePtr pick;
  if (budget_->ShardToFlush() == shard_) {
    for (const auto& [id, table] : tables_) {
      if (pick == nullptr || table->active_bytes() > pick->active_bytes()) pick = table;
    }
    return pick;
  }
  for (const auto& [id, table] : tables_) {
    const auto first = table->first_unflushed();
    if (!first.has_value()) continue;
    const bool holds_log_back = log_is_long() && first->segment <= log_->oldest_segment();
    if (!holds_log_back && *first >= flush_before_ && !table->needs_retry()) continue;
    if (pick == nullptr || *first < *pick->first_unflushed()) pick = table;
  }
  return pick;
}

base::Task<void> ShardEngine::FlushLoop() {
  while (!stopping_) {
    FlushIfDiskIsFull();
    const TablePtr table = PickForFlush();
    if (table == nullptr) {
      flush_wanted_.Reset();
      // A segment that was being closed when its last record was flushed is still there.
      if (log_is_long()) co_await DiscardLog();
      co_await WaitForFlushWanted();
      continue;
    }
    absl::Status flushed = co_await FlushTable(table);
    if (flushed.ok()) {
      failed_flushes_in_a_row_ = 0;
      continue;
    }
    NoteFlushFailure(*table, flushed);
    (void)co_await stop_.WaitUntil(deps_.clock.Now() + kFlushRetryDelay);
  }
}

// Where little is written for a while, what would make the next start a long one is flushed.
base::Task<void> ShardEngine::WaitForFlushWanted() {
  if (!disk_->HasPlentyFor(0) || has_unflushed_deletes_) {
    (void)co_await flush_wanted_.WaitUntil(deps_.clock.Now() + kTightDiskInterval);
    // Another shard or another program may have taken the space.
    if (deps_.clock.Now() - picked_at_ >= kTightDiskInterval) {
      co_await disk_->Refresh(kTightDiskInterval);
      compaction_wanted_.Set();
    }
    co_return;
  }
  const uint64_t segment = log_->next_position().segment;
  if (co_await flush_wanted_.WaitUntil(deps_.clock.Now() + kQuietTime)) co_return;
  const bool quiet = log_->next_position().segment == segment;
  if (quiet && log_takes_long()) flush_before_ = log_->next_position();
}

// The cache lends what it does not use. When it could use more it gets all of it back: the memtables'
// budget shrinks at once, they are flushed, and the cache grows as they become smaller; requests
// that need more than their share end.
base::Task<void> ShardEngine::ShareMemoryLoop() {
  while (!co_await stop_.WaitUntil(deps_.clock.Now() + kShareMemoryEvery)) {
    const uint64_t spare = cache_.TakeCrowded() ? 0 : cache_.spare_bytes();
    const uint64_t to_requests = LendToRequests(spare - std::min(spare, budget_->borrowed()));
    cache_.LendToOthers(budget_->borrowed() + to_requests);
    budget_->Lend(shard_, spare - std::min(spare, to_requests));
    TellBudget();
  }
}

// Returns what they may have, or have still.
uint64_t ShardEngine::LendToRequests(uint64_t spare) {
  RequestMemory* requests = options_.request_memory.get();
  // While the shard count changes, this engine is a shard of the old layout, which requests do not have.
  if (requests == nullptr || layout_.shards != static_cast<uint32_t>(deps_.executor.shard_count()))
    return 0;
  const uint64_t offer = requests->wanted() ? spare / 2 : 0;
  requests->Offer(shard_, offer);
  return std::max(offer, requests->borrowed() / layout_.shards);
}

std::vector<ShardEngine::TablePtr> ShardEngine::DamagedTables() const {
  std::vector<TablePtr> damaged;
  for (const auto& [id, table] : tables_) {
    if (!table->damage().ok()) damaged.push_back(table);
  }
  return damaged;
}

base::Task<void> ShardEngine::OpenAgainLoop() {
  while (!co_await stop_.WaitUntil(deps_.clock.Now() + kOpenAgainDelay)) {
    const std::vector<TablePtr> damaged = DamagedTables();
    if (damaged.empty()) co_return;
    for (const TablePtr& table : damaged) co_await table->OpenAgain();
    indexes_wanted_.Set();
  }
}

// A disk may stay full for hours: the 1st, 2nd, 4th, 8th, ... failure in a row leaves a line.
void ShardEngine::NoteFlushFailure(const Table& table, const absl::Status& failure) {
  metrics_.failed_flushes.Add();
  if (!std::has_single_bit(++failed_flushes_in_a_row_)) return;
  deps_.log.Warning("storage",
                    base::StrCat("flush of ", table.schema().QualifiedName(),
                                 " failed and is retried: ", base::ToStd(failure.message())));
}

base::Task<absl::Status> ShardEngine::FlushTable(TablePtr table) {
  absl::Status flushed = co_await table->Flush([this] { return log_->next_position(); });
  flush_status_ = flushed;
  budget_->TellDiskFull(shard_, absl::IsResourceExhausted(flushed));
  NoteFlushed();
  if (flushed.ok()) co_await DiscardLog();
  co_return flushed;
}

base::Task<void> ShardEngine::DiscardLog() {
  LogPosition needed = log_->next_position();
  for (const auto& [id, table] : tables_) {
    if (const auto first = table->first_unflushed(); first.has_value()) {
      needed = std::min(needed, *first);
    }
  }
  co_await log_->Discard(needed);
  memory_freed_.Set();
}

// Memory and disk usage have changed.
void ShardEngine::NoteFlushed() {
  uint64_t memory = 0;
  uint64_t files = 0;
  for (const auto& [id, table] : tables_) {
    memory += table->memtable_bytes();
    files += table->sstable_bytes() + table->dropped_bytes();
  }
  memtable_bytes_ = memory;
  sstable_bytes_ = files;
  AddMemtableBytes(0);
  TellBudget();
  memory_freed_.Set();
  compaction_wanted_.Set();
  indexes_wanted_.Set();
}

base::Task<void> ShardEngine::IndexLoop() {
  while (!stopping_) {
    indexes_wanted_.Reset();
    uint64_t left = 0;
    for (const TablePtr& table : AllTables()) {
      for (const IndexBuild& build : table->IndexBuilds()) {
        left += build.total_bytes - build.done_bytes;
      }
      const data::TableId id = table->schema().id;
      const bool lacks = table->IndexesLackMemtables() || table->IndexesLackFiles();
      if (lacks && indexing_.insert(id).second) scope_.Spawn(CompleteIndexes(table));
      co_await table->TidyIndexes();
    }
    metrics_.index_build_bytes.Set(static_cast<int64_t>(left));
    if (indexing_.empty()) {
      co_await indexes_wanted_.Wait();
    } else {
      (void)co_await indexes_wanted_.WaitUntil(deps_.clock.Now() + kIndexProgressPeriod);
    }
  }
}

base::Task<void> ShardEngine::CompleteIndexes(TablePtr table) {
  absl::Status completed;
  if (table->IndexesLackMemtables()) completed = co_await FlushTable(table);
  if (completed.ok()) completed = co_await table->CompleteIndexes();
  if (!completed.ok() && !stopping_) {
    // Cancelled: something else went first.
    if (!absl::IsCancelled(completed)) {
      deps_.log.Warning("storage", base::StrCat("the indexes of ", table->schema().QualifiedName(),
                                                " are not whole yet, which is tried again: ",
                                                base::ToStd(completed.message())));
    }
    (void)co_await stop_.WaitUntil(deps_.clock.Now() + kIndexRetryDelay);
  }
  indexing_.erase(table->schema().id);
  indexes_wanted_.Set();
}

base::Task<void> ShardEngine::CompactionLoop() {
  while (!stopping_) {
    compaction_wanted_.Reset();
    const base::Deadline again = StartCompactions();
    // Flushes of hundreds of tables must not keep the shard picking.
    if (const absl::Duration took = deps_.clock.Now() - picked_at_; took > absl::Milliseconds(1))
      (void)co_await stop_.WaitUntil(deps_.clock.Now() + std::min(10 * took, kTightDiskInterval));
    (void)co_await compaction_wanted_.WaitUntil(again);
  }
}

// Over all tables, the most urgent first. Returns when a table that failed is to be tried again.
base::Deadline ShardEngine::StartCompactions() {
  using Reason = sstable::CompactionPick::Reason;
  uint64_t backlog = 0;
  // Files expire, and the horizon advances, also while nothing is written.
  base::Deadline again = base::Deadline::Infinite();
  picked_at_ = deps_.clock.Now();
  const bool is_short = disk_->space().IsShort();
  if (is_short) again = picked_at_ + kShortDiskInterval;
  reclaimable_bytes_ = 0;
  std::vector<std::pair<TablePtr, sstable::CompactionPick>> due;
  for (const auto& [id, table] : tables_) {
    backlog += table->CompactionBacklog();
    reclaimable_bytes_ += table->dropped_bytes() + (is_short ? table->ReplacedBytes() : 0);
    if (deps_.reconciled != nullptr || table->HasTombstonesOrTtls())
      again = std::min<base::Deadline>(again, deps_.clock.Now() + kExpiryLook);
    if (const auto retry = table->compaction_retry(); retry.has_value()) {
      again = std::min(again, base::Deadline(*retry));
    }
    // Looking at thousands of SSTables takes milliseconds; one that ends asks again.
    if (compactions_running_ >= options_.compactions_per_shard &&
        (!is_short || compactions_running_ == 0))
      continue;
    for (auto& pick : table->DueCompactionsBeside(runs_long_merge_))
      due.emplace_back(table, std::move(pick));
  }
  // Compactions must not pass the reserve on to a program that fills the disk.
  if (const DiskSpace space = disk_->space();
      disk_->IsContested() || (space.reserve_file > 0 && space.free < space.Unit() / 2)) {
    const bool only_small = disk_->IsContested();
    std::erase_if(due, [&](const auto& of) {
      const sstable::CompactionPick& pick = of.second;
      return std::cmp_greater(pick.room_bytes, space.Unit() / 8) &&
             (only_small || pick.freed_bytes == 0);
    });
  }
  freeing_bytes_ = running_freed_bytes_;
  for (const auto& [table, pick] : due) freeing_bytes_ += pick.freed_bytes;
  // A merge for space that waits for other compactions is not among those that are due.
  if (compactions_running_ > 0 && reclaimable_bytes_ > sstable_bytes_ / 32)
    freeing_bytes_ = std::max(freeing_bytes_, reclaimable_bytes_);
  ReportDiskUsage();
  // Space that is short must not wait ten minutes for the reads.
  throttle_->SetBacklog(shard_, is_short && freeing_bytes_ > 0 ? 100 * backlog : backlog);
  const auto urgency = [is_short](const auto& of) {
    const sstable::CompactionPick& pick = of.second;
    const bool can_wait = pick.reason == Reason::kSplit || pick.reason == Reason::kDropped ||
                          pick.reason == Reason::kJoin || pick.reason == Reason::kGarbage;
    const double gain =
        is_short ? static_cast<double>(pick.freed_bytes) / static_cast<double>(pick.bytes + 1) : 0;
    return std::tuple(pick.reason != Reason::kExpired, -gain, can_wait, pick.level, pick.bytes,
                      of.first->schema().id, pick.generations.front());
  };
  std::sort(due.begin(), due.end(),
            [&urgency](const auto& a, const auto& b) { return urgency(a) < urgency(b); });
  for (auto& [table, pick] : due) {
    if (compactions_running_ >= options_.compactions_per_shard) break;
    // Only one compaction of a shard waits for room.
    if (compactions_running_ > 0 &&
        !disk_->space().MayReserve(static_cast<int64_t>(pick.room_bytes), pick.freed_bytes > 0))
      continue;
    if (pick.reason == Reason::kGarbage && std::exchange(frees_garbage_, true)) continue;
    if (pick.IsLongMerge() && std::exchange(runs_long_merge_, true)) continue;
    running_freed_bytes_ += pick.freed_bytes;
    metrics_.compactions_running.Set(++compactions_running_);
    table->Claim(pick);
    scope_.Spawn(RunCompaction(table, std::move(pick)));
  }
  return again;
}

base::Task<void> ShardEngine::RunCompaction(TablePtr table, sstable::CompactionPick pick) {
  (void)co_await table->Compact(pick);
  if (pick.reason == sstable::CompactionPick::Reason::kGarbage) frees_garbage_ = false;
  if (pick.IsLongMerge()) runs_long_merge_ = false;
  running_freed_bytes_ -= pick.freed_bytes;
  metrics_.compactions_running.Set(--compactions_running_);
  NoteFlushed();
}

}  // namespace tholos::storage
