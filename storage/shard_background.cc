// What a shard does by itself: flushes, index builds, dividing its memory, and opening again what could not be opened.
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
constexpr absl::Duration kTightDiskInterval = absl::Seconds(1);
constexpr absl::Duration kRebalanceInterval = absl::Seconds(2);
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
// back if that is too long or was long at the start; one whose tombstones slow reads; nothing otherwise.
ShardEngine::TablePtr ShardEngine::PickForFlush() const {
  TablePtr pick;
  if (budget_->ShardToFlush() == shard_) {
    for (const auto& [id, table] : tables_) {
      if (pick == nullptr || table->active_bytes() > pick->active_bytes()) pick = table;
    }
    return pick;
  }
  for (const auto& [id, table] : tables_) {
    if (table->flushes_for_purge()) return table;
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
    FollowFilters();
    for (const auto& [id, each] : tables_)
      if (each->FollowPurgeDemand()) NoteChanged(*each);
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
    if (deps_.clock.Now() - planned_all_at_ >= kTightDiskInterval) {
      co_await disk_->Refresh(kTightDiskInterval);
      ReplanAll();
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
    FollowFilters();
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
    for (const TablePtr& table : damaged) {
      co_await table->OpenAgain();
      NoteChanged(*table);
    }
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
  NoteChanged(*table);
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

// The block caches of all shards make equal room for the filters.
void ShardEngine::FollowFilters() {
  const sstable::FilterCache::Usage usage = caches_->filters->usage();
  cache_.LendToFilters((usage.bytes - std::min(usage.bytes, options_.filter_bytes_min)) /
                       layout_.shards);
  metrics_.filter_bytes.Set(static_cast<int64_t>(usage.bytes));
  metrics_.filter_missing_bytes.Set(static_cast<int64_t>(usage.missing_bytes));
  if (usage.missing_bytes > 0 && !stopping_ && !caches_->rebalancing.exchange(true))
    scope_.Spawn(RebalanceFilters());
}

base::Task<void> ShardEngine::RebalanceFilters() {
  sstable::FilterCache& filters = *caches_->filters;
  do {
    const absl::Status status =
        co_await base::RunOn(deps_.executor.background(), filters.Rebalance());
    if (!status.ok())
      deps_.log.Warning("storage",
                        base::StrCat("a Bloom filter could not be loaded: ", status.message()));
    FollowFilters();
    // A plan takes about a microsecond for each file.
  } while (!co_await stop_.WaitUntil(deps_.clock.Now() + kRebalanceInterval +
                                     absl::Microseconds(100 * filters.usage().files)) &&
           filters.IsCrowded());
  caches_->rebalancing = false;
}

void ShardEngine::NoteChanged(const Table& table) {
  unplanned_.insert(table.schema().id);
  unchecked_indexes_.insert(table.schema().id);
  NoteUsage();
}

// Memory and disk usage have changed.
void ShardEngine::NoteUsage() {
  FollowFilters();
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
    unchecked_indexes_.insert(indexing_.begin(), indexing_.end());
    for (const data::TableId& id : std::exchange(unchecked_indexes_, {})) {
      const TablePtr table = FindTable(id).value_or(nullptr);
      if (table == nullptr) continue;
      for (const IndexBuild& build : table->IndexBuilds()) {
        left += build.total_bytes - build.done_bytes;
      }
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
  unchecked_indexes_.insert(table->schema().id);
  indexes_wanted_.Set();
}

}  // namespace tholos::storage
