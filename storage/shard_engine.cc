#include "storage/shard_engine.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "data/source.h"
#include "storage/changes/change_log.h"
#include "storage/directories.h"
#include "storage/disk/disk_budget.h"
#include "storage/replay_order.h"
#include "storage/write_share.h"

namespace tholos::storage {
namespace {

// A batch of replay is this part of a shard's memory: it has some eight neighbours in the memtable.
constexpr uint64_t kReplayBatchPart = 8;
constexpr size_t kReplayAhead = 8;
// Writes whose waits for memory overlap: about as many as a core has requests for memory under way.
constexpr size_t kTogether = 16;
absl::Status Stopping() { return absl::UnavailableError("storage: the node is stopping"); }
absl::Status Closing() { return absl::NotFoundError("storage: the table is being emptied"); }

// It is not inlined, so that the mutation is no part of a frame that waits for the disk.
[[gnu::noinline]] absl::Status EncodeUpdate(const data::ReadCommand& command,
                                            UpdateFunction& function, uint64_t bytes_max,
                                            Updated* updated) {
  if (updated->found.more)
    return absl::FailedPreconditionError(
        "storage: an update has to read more than its limits allow");
  THOLOS_ASSIGN_OR_RETURN(const std::optional<data::Mutation> mutation, function(updated->found));
  if (!mutation.has_value()) return absl::OkStatus();
  if (mutation->table != command.table || mutation->update.key != *command.key)
    return absl::InvalidArgumentError("storage: an update writes what it has read");
  updated->mutation = data::EncodeMutation(*mutation);
  if (updated->mutation.size() <= bytes_max) return absl::OkStatus();
  return absl::InvalidArgumentError(base::StrCat("storage: an update writes ",
                                                 updated->mutation.size(), " bytes; at most ",
                                                 bytes_max, " are allowed"));
}

}  // namespace

ShardEngine::ShardEngine(ShardEnvironment environment, uint32_t shard)
    : options_(std::move(environment.options)),
      deps_(environment.deps),
      disk_(DiskBudget::OrUnlimited(deps_.disk, deps_.fs, deps_.clock)),
      layout_(environment.layout),
      throttle_(std::move(environment.throttle)),
      pressure_(std::move(environment.pressure)),
      budget_(std::move(environment.budget)),
      moments_(std::move(environment.moments)),
      caches_(std::move(environment.caches)),
      cursor_memory_(std::move(environment.cursor_memory)),
      shard_(shard),
      metrics_(deps_.metrics, shard),
      random_(deps_.random.Stream("storage")),
      cache_(options_.cache_bytes_max / layout_.shards,
             {&metrics_.cache_hits, &metrics_.cache_misses, &metrics_.cache_bytes}),
      row_cache_(options_.cache_bytes_max / layout_.shards, cache_,
                 {metrics_.row_cache_hits, metrics_.row_cache_misses, metrics_.row_cache_bytes}) {
  caches_->blocks.Set(shard, &cache_);
}

ShardEngine::~ShardEngine() = default;

// Opening ----------------------------------------------------------------------------------------

base::Task<absl::StatusOr<std::unique_ptr<ShardEngine>>> ShardEngine::Open(
    ShardEnvironment environment, uint32_t shard, data::Schema::Ptr schema, FilesOfTables files) {
  const ChangeLogsOfTables change_logs = environment.change_logs;
  std::unique_ptr<ShardEngine> engine(new ShardEngine(std::move(environment), shard));
  absl::Status opened = co_await engine->OpenTables(*schema, files);
  engine->AttachChangeLogs(change_logs);
  if (opened.ok()) opened = co_await engine->OpenLog();
  if (!opened.ok()) {
    co_await engine->Stop();
    co_return opened;
  }
  engine->reached_ = std::make_shared<ShardEngine*>(engine.get());
  engine->budget_->SetWaker(shard, [loop = &base::Loop::Current(), reached = engine->reached_] {
    loop->Post([reached] {
      if (*reached == nullptr) return;
      (*reached)->flush_wanted_.Set();
      (*reached)->memory_freed_.Set();
    });
  });
  engine->NoteUsage();
  co_await engine->DiscardLog();
  if (engine->log_takes_long()) engine->flush_before_ = engine->log_->next_position();
  // The commit log may have had some.
  engine->has_unflushed_deletes_ = !engine->disk_->HasPlentyFor(0);
  engine->StartJobs();
  co_return engine;
}

base::Task<absl::Status> ShardEngine::OpenTables(const data::Schema& schema,
                                                 const FilesOfTables& files) {
  for (auto& table : schema.tables()) THOLOS_CO_RETURN_IF_ERROR(co_await OpenTable(table, files));
  co_return absl::OkStatus();
}

base::Task<absl::Status> ShardEngine::OpenTable(std::shared_ptr<const data::TableSchema> schema,
                                                const FilesOfTables& files) {
  const TableDeps deps{deps_.clock, deps_.executor, deps_.fs,   deps_.log,        random_, *caches_,
                       row_cache_,  metrics_,       *throttle_, deps_.reconciled, disk_};
  // The more vectors are divided into clusters together, the smaller is the part of them that a search reads. Two
  // builds run on a shard at most, and take no more than its memtables.
  const uint64_t build_bytes = std::clamp<uint64_t>(
      options_.memtable_bytes_max / static_cast<uint64_t>(deps_.executor.shard_count()) / 2,
      kIndexBuildBytesMin, 256 << 20);
  const TableOptions options{.shard = shard_,
                             .incremental_backups = options_.incremental_backups,
                             .clock_ahead_seconds = absl::ToInt64Seconds(
                                 absl::Ceil(options_.clock_ahead_max, absl::Seconds(1))),
                             .faults = options_.faults,
                             .index_build_bytes_max = build_bytes};
  THOLOS_CO_ASSIGN_OR_RETURN(TablePtr table,
                             co_await Table::Open(options, deps, files.at(schema->id), schema));
  tables_[schema->id] = std::move(table);
  unplanned_.insert(schema->id);
  unchecked_indexes_.insert(schema->id);
  co_return absl::OkStatus();
}

base::Task<absl::Status> ShardEngine::OpenLog() {
  CommitLogOptions options;
  options.directory = CommitLogDirectory(options_.directory, layout_.number, shard_);
  options.shard = shard_;
  options.segment_bytes = options_.commitlog_segment_bytes;
  // Writes that were let in before it was full are still to fit.
  options.bytes_max = LogBytesMaxFor(options_.commitlog_bytes_max) + options.pending_bytes_max +
                      2 * options_.commitlog_segment_bytes;
  options.next_segment_bytes = [this] { return NextSegmentBytes(); };
  options.sync = options_.commitlog_sync;
  options.sync_period = options_.commitlog_sync_period;
  options.shipping = deps_.shipping;
  if (deps_.shipping != nullptr) {
    options.spool_directory =
        base::StrCat(deps_.shipping->spool_directory(), "/", layout_.number, "-", shard_);
    options.last_segment_known = deps_.shipping->ReachedSegment(shard_);
  }
  options.faults = options_.faults;
  for (const auto& [id, table] : tables_) {
    options.last_segment_known =
        std::max(options.last_segment_known, table->flushed_before().segment);
    if (const auto& changes = table->change_log())
      options.last_segment_known =
          std::max(options.last_segment_known, changes->covered_at_open(shard_).segment);
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectoriesDurably(deps_.fs, options.directory));
  THOLOS_CO_ASSIGN_OR_RETURN(
      log_,
      co_await CommitLog::Open(
          options, {deps_.clock, deps_.fs, deps_.metrics, deps_.log, pressure_.get()}, *this));
  log_->SetGroupEnded([this](LogPosition position) { ApplyDurable(position); });
  co_return absl::OkStatus();
}

uint64_t ShardEngine::batch_bytes() const {
  return budget_->bytes_max() / layout_.shards / kReplayBatchPart;
}

absl::Status ShardEngine::Replay(std::span<ReplayRecord> records) {
  const std::vector<uint32_t> order = OrderForReplay(records);
  for (size_t i = 0; i < order.size(); ++i) {
    // They lie anywhere in the batch; the entry in the list names the bytes.
    if (i + 2 * kReplayAhead < order.size()) {
      __builtin_prefetch(&records[order[i + 2 * kReplayAhead]]);
      const std::string_view soon = records[order[i + kReplayAhead]].bytes;
      for (size_t at = 0; at < std::min<size_t>(soon.size(), 256); at += 64) {
        __builtin_prefetch(soon.data() + at);
      }
    }
    THOLOS_RETURN_IF_ERROR(ReplayOne(&records[order[i]]));
  }
  if (has_change_logs_) ReplayChanges(records);
  return absl::OkStatus();
}

absl::Status ShardEngine::ReplayOne(ReplayRecord* record) {
  const LogPosition position = record->position;
  const auto mutation = data::MutationView::Parse(record->bytes);
  if (!mutation.ok()) {
    return absl::DataLossError(base::StrCat("commit log: shard ", shard_, ", segment ",
                                            position.segment, ", offset ", position.offset, ": ",
                                            base::ToStd(mutation.status().message())));
  }
  auto found = tables_.find(mutation->table());
  // Dropped tables, and what SSTables already have.
  record->needed = found != tables_.end() && position >= found->second->flushed_before();
  if (!record->needed) return absl::OkStatus();
  // Reads would not find it. Records from before a change of the sharding are in SSTables, unless files were replaced.
  if (std::cmp_not_equal(layout_.sharding().ShardOf(mutation->token()), shard_)) {
    return absl::DataLossError(
        base::StrCat("commit log: shard ", shard_, ", segment ", position.segment,
                     " has a write of another shard. engine.meta or the manifest of ",
                     found->second->schema().QualifiedName(), " does not belong to this log"));
  }
  AddMemtableBytes(found->second->Apply(*mutation, position));
  return absl::OkStatus();
}

// All shards replay at once: each keeps to its share.
base::Task<absl::Status> ShardEngine::AfterBatch(LogPosition end) {
  const uint64_t share = budget_->bytes_max() / layout_.shards;
  while (memtable_bytes_ > share && flush_status_.ok()) {
    TablePtr largest;
    for (const auto& [id, table] : tables_) {
      if (largest == nullptr || table->memtable_bytes() > largest->memtable_bytes()) {
        largest = table;
      }
    }
    flush_status_ = co_await largest->Flush([end] { return end; });
    NoteUsage();
  }
  // A full disk must not keep the node from serving reads: what the log has is held in memory.
  if (absl::IsResourceExhausted(flush_status_)) co_return absl::OkStatus();
  co_return flush_status_;
}

base::Task<void> ShardEngine::Stop() {
  jobs_.BeginStop();
  budget_->SetWaker(shard_, nullptr);
  if (reached_ != nullptr) *reached_ = nullptr;
  memory_freed_.Set();
  writes_released_.Set();
  co_await gate_.Close();
  co_await writes_.Close();
  for (const TablePtr& table : AllTables()) table->BeginStop();
  co_await jobs_.Stop();
  for (const TablePtr& table : AllTables()) co_await table->Stop();
  tables_.clear();
  NoteUsage();
  if (log_ != nullptr) co_await log_->Stop();
}

// Requests ---------------------------------------------------------------------------------------

absl::StatusOr<ShardEngine::TablePtr> ShardEngine::FindTable(const data::TableId& id) const {
  auto found = tables_.find(id);
  if (found == tables_.end()) {
    return absl::NotFoundError(base::StrCat("no table with id ", id.ToString()));
  }
  return found->second;
}

absl::Status ShardEngine::CheckDeadline(base::Deadline deadline) const {
  if (deadline == base::Deadline::Infinite()) return absl::OkStatus();
  if (deps_.clock.Now() < deadline) return absl::OkStatus();
  return absl::DeadlineExceededError("storage: the deadline has passed");
}

template <typename Bytes>
base::Task<absl::Status> ShardEngine::Apply(Bytes encoded_mutation, base::Deadline deadline,
                                            uint64_t moment, bool in_turn, DiskUse use) {
  const base::Gate::Holder holder = writes_.Enter(moment);
  if (!holder) co_return Stopping();
  THOLOS_CO_RETURN_IF_ERROR(CheckDeadline(deadline));
  const absl::StatusOr<data::MutationView> parsed = data::MutationView::Parse(encoded_mutation);
  if (!parsed.ok()) co_return parsed.status();
  const data::MutationView& mutation = *parsed;
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(mutation.table()));
  if (moments_->holding() && !in_turn) {
    THOLOS_CO_RETURN_IF_ERROR(co_await WaitForRelease(
        {.after = moment, .table = mutation.table(), .token = mutation.token()}, deadline));
  }
  const WriteShare share(writing_, encoded_mutation.size());
  const absl::Duration delay = DelayOf(encoded_mutation.size());
  if (delay > absl::ZeroDuration() && !share.IsLight()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await SlowDown(delay, deadline));
  }
  if (is_full() && !(share.IsLight() && HasReserveForLightWrites())) {
    outcomes_.BeginWait();
    absl::Status flushed = co_await WaitForFlush(deadline, encoded_mutation.size());
    outcomes_.EndWait(flushed);
    if (!flushed.ok()) co_return flushed;
  }
  if (!disk_->HasPlentyFor(encoded_mutation.size() + log_->pending_bytes())) {
    THOLOS_CO_RETURN_IF_ERROR(
        co_await WaitForDisk(std::min(use, disk_->UseOf(table->schema(), encoded_mutation)),
                             encoded_mutation, deadline));
  }
  std::optional<PartitionTurns::Turn> turn;
  if (!in_turn && turns_.IsUpdated(mutation.token())) {
    turn.emplace(co_await turns_.ForWrite(mutation.token()));
    THOLOS_CO_RETURN_IF_ERROR(CheckDeadline(deadline));
  }
  const PartitionTurns::Writing one_of_them(turns_, mutation.token());
  PurgeGuard& guard = table->purge_guard();
  while (guard.HoldsBack(mutation.min_timestamp())) {
    if (!co_await guard.WaitForInstallation(deadline)) co_return CheckDeadline(deadline);
  }
  if (table->refuses_writes()) co_return Closing();
  const PurgeGuard::Writing writing(guard, mutation.min_timestamp());
  const auto note = [&](LogPosition, std::string_view) { durable_.push_back(&mutation); };
  const Began began = table->write_times().Begin(deps_.clock);
  outcomes_.BeginWait();
  absl::Status written = co_await log_->Append(encoded_mutation, note, share.IsLight());
  outcomes_.EndWait(written);
  if (written.ok()) outcomes_.NoteStored();
  table->write_times().End(began, deps_.clock);
  if (!written.ok() && !log_->poison().ok()) disk_->NoteLogFailure();
  co_return written;
}

template base::Task<absl::Status> ShardEngine::Apply(std::string, base::Deadline, uint64_t, bool,
                                                     DiskUse);
template base::Task<absl::Status> ShardEngine::Apply(std::string_view, base::Deadline, uint64_t,
                                                     bool, DiskUse);

// Before the write holds anything that an earlier one could wait for.
base::Task<absl::Status> ShardEngine::WaitForRelease(WriteMoments::Write write,
                                                     base::Deadline deadline) {
  while (!jobs_.stopping() && moments_->Holds(write)) {
    if (!co_await writes_released_.WaitUntil(deadline)) co_return CheckDeadline(deadline);
  }
  co_return jobs_.stopping() ? Stopping() : absl::OkStatus();
}

base::Task<absl::StatusOr<Updated>> ShardEngine::Update(data::ReadCommand command,
                                                        UpdateFunction function,
                                                        base::Deadline deadline, uint64_t moment) {
  const base::Gate::Holder holder = writes_.Enter(moment);
  if (!holder) co_return Stopping();
  if (moments_->holding()) {
    const WriteMoments::Write write{moment, command.table, command.key->token, /*update=*/true};
    THOLOS_CO_RETURN_IF_ERROR(co_await WaitForRelease(write, deadline));
  }
  if (turns_.full() &&
      !updating_.IsWithinShare(base::CurrentOwner().account(), 1, PartitionTurns::kUpdatesMax))
    co_return base::Overloaded("storage: too many updates wait for their turns");
  const WriteShare share(updating_, 1);
  const PartitionTurns::Turn turn = co_await turns_.ForUpdate(command.key->token);
  Updated updated;
  {
    absl::StatusOr<data::ReadResult> found = co_await Read(command, deadline);
    if (!found.ok()) co_return found.status();
    updated.found = *std::move(found);
  }
  THOLOS_CO_RETURN_IF_ERROR(EncodeUpdate(command, function, options_.mutation_bytes_max, &updated));
  if (updated.mutation.empty()) co_return updated;
  THOLOS_CO_RETURN_IF_ERROR(
      co_await Apply(std::string_view(updated.mutation), deadline, moment, /*in_turn=*/true));
  co_return updated;
}

// The writes of one group, in its order.
void ShardEngine::ApplyDurable(LogPosition position) {
  metrics_.writes.Add(durable_.size());
  const std::span<const data::MutationView* const> all(durable_);
  for (size_t done = 0; done < all.size(); done += kTogether) {
    const size_t next = std::min(all.size() - done, kTogether);
    for (const data::MutationView* soon :
         all.subspan(done + next).first(std::min(all.size() - done - next, kTogether))) {
      Prefetch(soon, sizeof(*soon));
    }
    AddMemtableBytes(ApplyTogether(all.subspan(done, next), position));
  }
  if (has_change_logs_) LogChanges(position, all);
  durable_.clear();
  if (log_is_long()) flush_wanted_.Set();
}

// At most kTogether; the change of memory.
int64_t ShardEngine::ApplyTogether(std::span<const data::MutationView* const> writes,
                                   LogPosition position) {
  Table* tables[kTogether];
  Lookahead ahead[kTogether];
  for (size_t i = 0; i < writes.size(); ++i) {
    const data::TableId& id = writes[i]->table();
    if (i > 0 && id == writes[i - 1]->table()) {
      tables[i] = tables[i - 1];
    } else {
      const auto found = tables_.find(id);
      tables[i] = found == tables_.end() ? nullptr : found->second.get();  // dropped meanwhile
    }
    // One alone has nobody to share its waits with.
    if (tables[i] != nullptr && writes.size() > 1) ahead[i] = tables[i]->AheadOf(*writes[i]);
  }
  LookAhead(std::span(ahead, writes.size()));
  int64_t bytes = 0;
  for (size_t i = 0; i < writes.size(); ++i) {
    if (tables[i] != nullptr) bytes += tables[i]->Apply(*writes[i], position, &ahead[i]);
  }
  return bytes;
}

void ShardEngine::AddMemtableBytes(int64_t delta) {
  memtable_bytes_ += delta;
  live_bytes_ = memtable_bytes_ + sstable_bytes_;
  metrics_.memtable_bytes.Set(static_cast<int64_t>(memtable_bytes_));
  if (memtable_bytes_ - told_bytes_ >= budget_->step_bytes()) TellBudget();  // modulo 2^64
}

// Somebody may have to flush, or may go on.
void ShardEngine::TellBudget() {
  MemoryBudget::Usage usage{.bytes = memtable_bytes_};
  for (const auto& [id, table] : tables_) {
    const uint64_t active = table->active_bytes();
    usage.active_bytes += active;
    usage.largest_active = std::max(usage.largest_active, active);
  }
  const bool freed = memtable_bytes_ < told_bytes_;
  told_bytes_ = memtable_bytes_;
  budget_->Tell(shard_, usage);
  ReportDiskUsage();
  if (freed) {
    budget_->WakeAll();
  } else if (const auto pick = budget_->ShardToFlush(); pick.has_value()) {
    *pick == shard_ ? flush_wanted_.Set() : budget_->Wake(*pick);
  }
}

base::Task<absl::Status> ShardEngine::SetSchema(data::Schema::Ptr schema, FilesOfTables files,
                                                ChangeLogsOfTables change_logs) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  auto lock = co_await schema_change_.Acquire(1);
  for (auto& table : schema->tables()) {
    auto found = tables_.find(table->id);
    if (found != tables_.end()) {
      if (&found->second->schema() == table.get()) continue;
      found->second->SetSchema(table);
      unplanned_.insert(table->id);
      unchecked_indexes_.insert(table->id);
    } else {
      THOLOS_CO_RETURN_IF_ERROR(co_await OpenTable(table, files));
    }
  }
  AttachChangeLogs(change_logs);
  std::vector<TablePtr> dropped = AllTables();
  std::erase_if(dropped, [&](const TablePtr& table) {
    return schema->FindTable(table->schema().id) != nullptr;
  });
  for (const TablePtr& table : dropped) {
    tables_.erase(table->schema().id);
    table->BeginDiscard();
  }
  for (const TablePtr& table : dropped) co_await table->Stop();
  NoteUsage();
  co_await DiscardLog();
  co_return absl::OkStatus();
}

base::Task<absl::Status> ShardEngine::CloseTable(data::TableId id) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  auto lock = co_await schema_change_.Acquire(1);
  const absl::StatusOr<TablePtr> table = FindTable(id);
  if (!table.ok()) co_return absl::OkStatus();
  tables_.erase(id);
  (*table)->BeginDiscard();
  co_await (*table)->Stop();
  co_return absl::OkStatus();
}

base::Task<absl::Status> ShardEngine::Flush(std::optional<data::TableId> id) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  if (id.has_value()) {
    THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(*id));
    co_return co_await FlushTable(table);
  }
  for (const TablePtr& table : AllTables()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await FlushTable(table));
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> ShardEngine::CompactAll(data::TableId id, bool always) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  absl::Status compacted = co_await table->CompactAll(always);
  NoteChanged(*table);
  co_return compacted;
}

base::Task<absl::Status> ShardEngine::Cleanup(data::TableId id) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  absl::Status cleaned = co_await table->Cleanup();
  NoteChanged(*table);
  co_return cleaned;
}

base::Task<absl::StatusOr<TableFiles::Change>> ShardEngine::BeginTruncate(data::TableId id,
                                                                          bool flush) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  co_return co_await table->BeginTruncate([this] { return log_->next_position(); }, flush);
}

base::Task<void> ShardEngine::EndTruncate(data::TableId id, bool truncated) {
  const auto table = FindTable(id);
  if (!table.ok()) co_return;
  (*table)->EndTruncate(truncated);
  NoteChanged(**table);
}

base::Task<absl::Status> ShardEngine::IndexIncoming(data::TableId id, std::vector<LiveTable> tables,
                                                    const std::atomic<bool>* stop) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  co_return co_await table->IndexIncoming(std::move(tables), stop);
}

base::Task<void> ShardEngine::ForgetIncoming(data::TableId id, std::vector<uint64_t> generations) {
  if (const auto table = FindTable(id); table.ok()) (*table)->ForgetIndexesOf(generations);
  unchecked_indexes_.insert(id);
  indexes_wanted_.Set();
  co_return;
}

base::Task<absl::Status> ShardEngine::BeginAdopt(data::TableId id, std::vector<LiveTable> tables) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  co_return co_await table->BeginAdopt(std::move(tables));
}

base::Task<std::vector<sstable::TokenInterval>> ShardEngine::EndAdopt(data::TableId id,
                                                                      bool adopted) {
  const auto table = FindTable(id);
  if (!table.ok()) co_return std::vector<sstable::TokenInterval>();
  std::vector<sstable::TokenInterval> tokens = (*table)->IncomingTokens();
  (*table)->EndAdopt(adopted);
  NoteChanged(**table);
  co_return tokens;
}

base::Task<void> ShardEngine::EndSplit(data::TableId id, bool installed,
                                       std::vector<uint64_t> inputs) {
  const auto table = FindTable(id);
  if (!table.ok()) co_return;
  (*table)->EndSplit(installed, inputs);
  NoteChanged(**table);
}

base::Task<void> ShardEngine::FollowKeeper(data::TableId id, LiveTable left) {
  const auto table = FindTable(id);
  if (!table.ok()) co_return;
  (*table)->FollowKeeper(left);
  NoteChanged(**table);
}

base::Task<absl::Status> ShardEngine::FreezeForDrop(data::TableId id, uint64_t moment) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  THOLOS_CO_RETURN_IF_ERROR(co_await table->PauseForDrop());
  co_await writes_.WaitForThoseBefore(moment);
  table->FreezeForDrop(log_->next_position());
  co_return absl::OkStatus();
}

base::Task<void> ShardEngine::WritesReleased() {
  writes_released_.Pulse();
  co_return;
}

base::Task<absl::StatusOr<TableFiles::Change>> ShardEngine::BeginDrop(
    data::TableId id, sstable::TokenIntervals tokens) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  co_return co_await table->BeginDrop(std::move(tokens));
}

base::Task<void> ShardEngine::EndDrop(data::TableId id, bool dropped) {
  const auto table = FindTable(id);
  if (!table.ok()) co_return;
  (*table)->EndDrop(dropped);
  NoteChanged(**table);
}

base::Task<absl::Status> ShardEngine::FlushForExport(data::TableId id, uint64_t moment) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  co_await writes_.WaitForThoseBefore(moment);
  co_return co_await FlushTable(table);
}

base::Task<absl::StatusOr<TableStats>> ShardEngine::Stats(data::TableId id) {
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  if (table->refuses_writes()) co_return Closing();
  co_return table->Stats();
}

base::Task<absl::Status> ShardEngine::SetAutoCompaction(std::optional<data::TableId> id,
                                                        bool enabled) {
  if (id.has_value()) {
    THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(*id));
    table->SetAutoCompaction(enabled);
  } else {
    for (const TablePtr& table : AllTables()) table->SetAutoCompaction(enabled);
  }
  ReplanAll();
  co_return absl::OkStatus();
}

base::Task<EngineActivity> ShardEngine::Activity() {
  EngineActivity activity{.waiting_writes = waiting_writes_,
                          .compactions_max = options_.compactions_per_shard};
  for (const auto& [id, table] : tables_) {
    activity.writes += table->purge_guard().writes_under_way();
    table->AddRunningCompactions(&activity.compactions);
    std::ranges::move(table->IndexBuilds(), std::back_inserter(activity.index_builds));
  }
  co_return activity;
}

}  // namespace tholos::storage
