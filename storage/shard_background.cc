// What a shard does by itself: flushes, index builds, dividing its memory, and opening again what could not be opened.
#include <algorithm>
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

void ShardEngine::StartJobs() {
  const base::WorkOwner owner = base::WorkOwner::Maintenance();
  jobs_.Start({.name = "storage.flush",
               .at_once = true,
               .trigger = &flush_wanted_,
               .retry = kFlushRetryDelay},
              &ShardEngine::FlushNext, this, std::optional<Idle>());
  if (options_.memory_shared)
    jobs_.Start({.name = "storage.memory", .period = kShareMemoryEvery}, &ShardEngine::ShareMemory,
                this);
  jobs_.Start({.name = "storage.compaction",
               .is_bulk = true,
               .at_once = true,
               .trigger = &compaction_wanted_},
              &ShardEngine::PlanCompactions, this);
  jobs_.Start({.name = "storage.index_check",
               .is_bulk = true,
               .at_once = true,
               .trigger = &indexes_wanted_,
               .owner = owner},
              &ShardEngine::CheckIndexes, this);
  if (!DamagedTables().empty())
    jobs_.Start({.name = "storage.damaged_tables",
                 .period = kOpenAgainDelay,
                 .until_ok = true,
                 .owner = owner},
                &ShardEngine::OpenDamagedTables, this);
}

base::Task<absl::Status> ShardEngine::FlushNext(std::optional<Idle>& idle, base::Job& job) {
  if (idle.has_value()) co_await EndIdleTime(*std::exchange(idle, std::nullopt));
  FlushIfDiskIsFull();
  FollowFilters();
  for (const auto& [id, each] : tables_)
    if (each->FollowPurgeDemand()) NoteChanged(*each);
  const TablePtr table = PickForFlush();
  if (table == nullptr) {
    outcomes_.SetFlushFails(false);
    flush_wanted_.Reset();
    // A segment that was being closed when its last record was flushed is still there.
    if (log_is_long()) co_await DiscardLog();
    idle = {deps_.clock.Now(), log_->next_position().segment,
            !disk_->HasPlentyFor(0) || has_unflushed_deletes_};
    job.RunAgainIn(idle->disk_is_tight ? kTightDiskInterval : kQuietTime);
    co_return absl::OkStatus();
  }
  job.RunAgainIn(absl::ZeroDuration());
  const absl::Status flushed = co_await FlushTable(table);
  if (!flushed.ok()) metrics_.failed_flushes.Add();
  outcomes_.SetFlushFails(!flushed.ok());
  co_return base::Annotated("flush of " + table->schema().QualifiedName(), flushed);
}

// Where little is written for a while, what would make the next start a long one is flushed.
base::Task<void> ShardEngine::EndIdleTime(Idle idle) {
  if (!idle.disk_is_tight) {
    const bool quiet = deps_.clock.Now() - idle.since >= kQuietTime &&
                       log_->next_position().segment == idle.segment;
    if (quiet && log_takes_long()) flush_before_ = log_->next_position();
  } else if (deps_.clock.Now() - planned_all_at_ >= kTightDiskInterval) {
    // Another shard or another program may have taken the space.
    co_await disk_->Refresh(kTightDiskInterval);
    ReplanAll();
  }
}

// The cache lends what it does not use. When it could use more it gets all of it back: the memtables'
// budget shrinks at once, they are flushed, and the cache grows as they become smaller; requests
// that need more than their share end.
void ShardEngine::ShareMemory() {
  FollowFilters();
  const uint64_t spare = cache_.TakeCrowded() ? 0 : cache_.spare_bytes();
  const uint64_t to_requests = LendToRequests(spare - std::min(spare, budget_->borrowed()));
  cache_.LendToOthers(budget_->borrowed() + to_requests);
  budget_->Lend(shard_, spare - std::min(spare, to_requests));
  TellBudget();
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

base::Task<absl::Status> ShardEngine::OpenDamagedTables() {
  absl::Status status;
  for (const TablePtr& table : DamagedTables()) {
    co_await table->OpenAgain();
    NoteChanged(*table);
    status.Update(table->damage());
  }
  co_return status;
}

base::Task<absl::Status> ShardEngine::FlushTable(TablePtr table) {
  return AwaitFlush(table, table->Flush([this] { return log_->next_position(); }));
}

base::Task<absl::Status> ShardEngine::AwaitFlush(TablePtr table, base::Task<absl::Status> flush) {
  absl::Status flushed = co_await std::move(flush);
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
  const uint64_t oldest = log_->oldest_segment();
  co_await log_->Discard(needed);
  // A write that wakes in vain asks for this again.
  if (log_->oldest_segment() != oldest) memory_freed_.Set();
}

// The block caches of all shards make equal room for the filters.
void ShardEngine::FollowFilters() {
  const sstable::FilterCache::Usage usage = caches_->filters->usage();
  cache_.LendToFilters((usage.bytes - std::min(usage.bytes, options_.filter_bytes_min)) /
                       layout_.shards);
  metrics_.filter_bytes.Set(static_cast<int64_t>(usage.bytes));
  metrics_.filter_missing_bytes.Set(static_cast<int64_t>(usage.missing_bytes));
  if (usage.missing_bytes == 0 || caches_->rebalancing.exchange(true)) return;
  // One shard does it for all, until its job ends.
  const std::shared_ptr<void> turn(nullptr,
                                   [caches = caches_](void*) { caches->rebalancing = false; });
  jobs_.Start(
      {.name = "storage.bloom_filters", .is_bulk = true, .at_once = true},
      [this, turn](bool& again, base::Job& job) { return RebalanceFilters(again, job); }, false);
}

base::Task<absl::Status> ShardEngine::RebalanceFilters(bool& again, base::Job& job) {
  sstable::FilterCache& filters = *caches_->filters;
  if (std::exchange(again, true) && !filters.IsCrowded()) {
    job.Finish();
    co_return absl::OkStatus();
  }
  absl::Status status = co_await base::RunOn(deps_.executor.background(), filters.Rebalance());
  FollowFilters();
  // A plan takes about a microsecond for each file.
  job.RunAgainIn(kRebalanceInterval + absl::Microseconds(100 * filters.usage().files));
  co_return status;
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

base::Task<void> ShardEngine::CheckIndexes(base::Job& job) {
  uint64_t left = 0;
  unchecked_indexes_.insert(indexing_.begin(), indexing_.end());
  for (const data::TableId& id : std::exchange(unchecked_indexes_, {})) {
    const TablePtr table = FindTable(id).value_or(nullptr);
    if (table == nullptr) continue;
    for (const IndexBuild& build : table->IndexBuilds()) {
      left += build.total_bytes - build.done_bytes;
    }
    const bool lacks = table->IndexesLackMemtables() || table->IndexesLackFiles();
    if (lacks && indexing_.insert(id).second)
      jobs_.Start({.name = "storage.index_build",
                   .is_bulk = true,
                   .period = kIndexRetryDelay,
                   .at_once = true,
                   .until_ok = true,
                   .owner = base::WorkOwner::Maintenance()},
                  &ShardEngine::CompleteIndexes, this, id);
    co_await table->TidyIndexes();
  }
  metrics_.index_build_bytes.Set(static_cast<int64_t>(left));
  if (!indexing_.empty()) job.RunAgainIn(kIndexProgressPeriod);
}

base::Task<absl::Status> ShardEngine::CompleteIndexes(data::TableId id) {
  if (const TablePtr table = FindTable(id).value_or(nullptr)) {
    absl::Status completed;
    if (table->IndexesLackMemtables()) completed = co_await FlushTable(table);
    if (completed.ok()) completed = co_await table->CompleteIndexes();
    if (!completed.ok())
      co_return base::Annotated("the indexes of " + table->schema().QualifiedName(), completed);
  }
  indexing_.erase(id);
  unchecked_indexes_.insert(id);
  indexes_wanted_.Set();
  co_return absl::OkStatus();
}

}  // namespace tholos::storage
