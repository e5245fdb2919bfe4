// The engine's and the shards' side of upkeep.h.
#include <algorithm>
#include <utility>

#include "base/async/scheduler.h"
#include "base/status_macros.h"
#include "storage/sharded_engine.h"

namespace tholos::storage {
namespace {

absl::Status UpkeepStopped() { return absl::UnavailableError("storage: the node is stopping"); }

base::Task<data::ReadResult> Decoded(data::EncodedResult page) { co_return page.Decode(); }

}  // namespace

base::Task<absl::StatusOr<data::ReadResult>> ShardEngine::ReadGently(data::ReadCommand command) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return UpkeepStopped();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(command.table));
  auto result = co_await ReadRange(*table, command, base::Deadline::Infinite(), /*gently=*/true);
  if (!result.ok()) co_return NoteFailedRead(*table, result.status());
  if (base::CurrentClientLoad() != base::ClientLoad::kLight) co_return result->Decode();
  co_return co_await base::RunOn(deps_.executor.background(), Decoded(*std::move(result)));
}

base::Task<std::vector<data::TableId>> ShardEngine::SuspectTables() {
  std::vector<data::TableId> suspects;
  for (const auto& [id, table] : tables_)
    if (table->CollectSuspects()) suspects.push_back(id);
  co_return suspects;
}

base::Task<absl::StatusOr<std::vector<Damage>>> ShardEngine::FindDamage(
    data::TableId id, bool all_files, const std::atomic<bool>* stop) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return UpkeepStopped();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  co_return co_await table->FindDamage(all_files, stop);
}

base::Task<absl::Status> ShardEngine::SetAside(data::TableId id, Damage damage) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return UpkeepStopped();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  if (const auto changes = table->change_log()) {
    changes->Mark({.type = ChangeType::kUnlogged, .tokens = damage.lost});
    THOLOS_CO_RETURN_IF_ERROR(co_await changes->Sync());
  }
  const absl::Status done = co_await table->SetAside(std::move(damage));
  NoteChanged(*table);
  co_return done;
}

base::Task<absl::StatusOr<data::ReadResult>> ShardedEngine::ReadGently(data::ReadCommand command) {
  const size_t shard = NextReader();
  return base::RunOn(LoopOf(shard), shards_[shard]->ReadGently(std::move(command)));
}

base::Task<std::vector<data::TableId>> ShardedEngine::SuspectTables() {
  std::vector<data::TableId> all;
  for (const auto& some :
       co_await OnEveryShard([](ShardEngine& shard) { return shard.SuspectTables(); })) {
    all.insert(all.end(), some.begin(), some.end());
  }
  std::ranges::sort(all);
  all.erase(std::unique(all.begin(), all.end()), all.end());
  co_return all;
}

base::Task<absl::StatusOr<std::vector<Damage>>> ShardedEngine::FindDamage(
    data::TableId table, bool all_files, const std::atomic<bool>* stop) {
  std::vector<Damage> all;
  for (size_t i = 0; i < shards_.size(); ++i) {
    THOLOS_CO_ASSIGN_OR_RETURN(
        const std::vector<Damage> some,
        co_await base::RunOn(LoopOf(i), shards_[i]->FindDamage(table, all_files, stop)));
    all.insert(all.end(), some.begin(), some.end());
  }
  co_return all;
}

base::Task<absl::Status> ShardedEngine::SetAside(data::TableId table, Damage damage) {
  if (damage.shared) return base::RunOn(LoopOf(0), SetAsideShared(table, std::move(damage)));
  const size_t shard = damage.shard;
  return base::RunOn(LoopOf(shard), shards_[shard]->SetAside(table, std::move(damage)));
}

base::Task<std::vector<IncomingFile>> ShardEngine::IncomingFiles(data::TableId id) {
  const auto table = FindTable(id);
  co_return table.ok() ? (*table)->IncomingFiles() : std::vector<IncomingFile>();
}

base::Task<Upkeep::FileNumbers> ShardedEngine::NewestFiles() {
  FileNumbers numbers;
  for (const auto& [id, files] : files_) {
    if (!files->manifest().tables.empty())
      numbers.emplace_hint(numbers.end(), id, files->manifest().tables.back().generation);
  }
  co_return numbers;
}

Upkeep::StoredSize ShardedEngine::SizeOf(const data::TableId& table) const {
  const auto files = FindFiles(table);
  if (!files.ok()) return {};
  StoredSize size;
  const TableViews::Snapshot views = (*files)->views()->Latest();
  for (const TableView::Ptr& view : views.shards) {
    uint64_t unflushed = 0;
    for (const auto& memtable : view->memtables) {
      const base::MutexLock lock(&memtable->mutex());
      unflushed += memtable->bytes();
    }
    size.bytes += view->bytes + unflushed;
    size.raw_bytes += view->raw_bytes + unflushed;
  }
  return size;
}

base::Task<LogPosition> ShardEngine::EndOfLog() { co_return log_->next_position(); }

base::Task<LogEnds> ShardedEngine::EndsOfLogs() {
  co_return LogEnds{layout_.number,
                    co_await OnEveryShard([](ShardEngine& shard) { return shard.EndOfLog(); })};
}

base::Task<absl::Status> ShardEngine::SyncLog() { return log_->Sync(); }

base::Task<absl::Status> ShardedEngine::SyncLogs() {
  if (options_.commitlog_sync != CommitLogSync::kPeriodic) co_return absl::OkStatus();
  co_return co_await TryOnEveryShard([](ShardEngine& shard) { return shard.SyncLog(); });
}

base::Task<absl::Status> ShardEngine::RenewLog(bool discard) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return UpkeepStopped();
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t last_retired, co_await log_->Renew());
  if (!discard) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(co_await Flush(std::nullopt));
  co_await DiscardLog();
  co_return log_->CheckRemoved(last_retired);
}

// One shard after the other, because each writes a whole segment of zeros.
base::Task<absl::Status> ShardedEngine::RenewLogs(bool discard) {
  for (size_t i = 0; i < shards_.size(); ++i)
    THOLOS_CO_RETURN_IF_ERROR(co_await base::RunOn(LoopOf(i), shards_[i]->RenewLog(discard)));
  co_return absl::OkStatus();
}

base::Task<absl::Status> ShardedEngine::RewriteAll(data::TableId table) {
  THOLOS_CO_RETURN_IF_ERROR(co_await base::RunOn(LoopOf(0), SplitAll(table, SplitGoal::kAll)));
  co_return co_await TryOnEveryShard(
      [table](ShardEngine& shard) { return shard.CompactAll(table, /*always=*/true); });
}

base::Task<absl::Status> Table::AddLargePartitions(base::Deadline deadline,
                                                   Upkeep::PartitionSizes* sizes) const {
  const std::vector<Part> parts = parts_;
  for (const Part& part : parts) {
    if (base::Loop::Current().clock().Now() >= deadline)
      co_return absl::DeadlineExceededError(
          "not all SSTable indexes have been read yet; try again");
    THOLOS_CO_ASSIGN_OR_RETURN(const auto large, co_await part.table->LargePartitions());
    for (const auto& [key, bytes] : large) {
      if (!sstable::Intersection(part.live.held, {key.token, key.token}).empty())
        (*sizes)[key] += bytes;
    }
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> ShardEngine::AddLargePartitions(data::TableId id, base::Deadline deadline,
                                                         Upkeep::PartitionSizes* sizes) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return UpkeepStopped();
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  co_return co_await table->AddLargePartitions(deadline, sizes);
}

base::Task<absl::Status> ShardEngine::CheckWritable() {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return UpkeepStopped();
  if (is_full() && outcomes().flush_fails) THOLOS_CO_RETURN_IF_ERROR(flush_status_);
  co_return co_await log_->PrepareSegment();
}

base::Task<absl::Status> ShardedEngine::CheckWritable() {
  for (size_t i = 0; i < shards_.size(); ++i)
    THOLOS_CO_RETURN_IF_ERROR(co_await base::RunOn(LoopOf(i), shards_[i]->CheckWritable()));
  co_return absl::OkStatus();
}

std::vector<WriteOutcomes> ShardedEngine::OutcomesOfWrites() const {
  std::vector<WriteOutcomes> outcomes;
  outcomes.reserve(shards_.size());
  for (const auto& shard : shards_) outcomes.push_back(shard->outcomes());
  return outcomes;
}

base::Task<absl::StatusOr<Upkeep::PartitionSizes>> ShardedEngine::LargePartitions(
    data::TableId table, base::Deadline deadline) {
  PartitionSizes sizes;
  for (size_t i = 0; i < shards_.size(); ++i) {
    THOLOS_CO_RETURN_IF_ERROR(
        co_await base::RunOn(LoopOf(i), shards_[i]->AddLargePartitions(table, deadline, &sizes)));
  }
  co_return sizes;
}

}  // namespace tholos::storage
