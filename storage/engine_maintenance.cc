// What is done to a table on all shards at once: truncation and snapshots.
//
// Truncation: every shard freezes what it has and stops flushing and compacting; one change of the
// manifest removes all of it, together with the log positions before which nothing is replayed; the
// shards let go. What is written meanwhile goes to new memtables and stays.
#include <utility>

#include "base/byte_words.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/disk/disk_budget.h"
#include "storage/sharded_engine.h"
#include "storage/snapshot_definition.h"

namespace tholos::storage {

using base::Task;

namespace {

absl::Status StoppingNow() { return absl::UnavailableError("storage: the node is stopping"); }

}  // namespace

absl::StatusOr<ShardedEngine::FilesPtr> ShardedEngine::FindFiles(const data::TableId& table) const {
  if (stopped_) return StoppingNow();
  const auto found = files_.find(table);
  if (found != files_.end()) return found->second;
  return absl::NotFoundError(base::StrCat("no table with id ", table.ToString()));
}

Task<absl::Status> ShardedEngine::Truncate(data::TableId table,
                                           std::optional<std::string> snapshot) {
  auto lock = co_await maintenance_.Acquire(1);
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
  const absl::Status truncated = co_await TruncateFrozen(files, table, std::move(snapshot));
  const bool done = truncated.ok();
  {
    const TableViews::Change change(files->views());
    co_await OnEveryShard(
        [table, done](ShardEngine& shard) { return shard.EndTruncate(table, done); });
  }
  co_await OnEveryShard([](ShardEngine& shard) { return shard.DiscardLog(); });
  co_return truncated;
}

Task<absl::Status> ShardedEngine::TruncateFrozen(FilesPtr files, data::TableId table,
                                                 std::optional<std::string> snapshot) {
  const bool flush = snapshot.has_value();
  auto begun = co_await OnEveryShard(
      [table, flush](ShardEngine& shard) { return shard.BeginTruncate(table, flush); });
  std::vector<TableFiles::Change> changes;
  for (auto& change : begun) {
    THOLOS_CO_RETURN_IF_ERROR(change.status());
    changes.push_back(*std::move(change));
  }
  if (snapshot.has_value()) {
    THOLOS_CO_ASSIGN_OR_RETURN(std::string definition, EncodeDefinition(*schema_, table));
    THOLOS_CO_RETURN_IF_ERROR(
        (co_await files->Snapshot(*std::move(snapshot), std::move(definition))).status());
  }
  co_return co_await files->Install(std::move(changes));
}

Task<absl::StatusOr<TableSnapshot>> ShardedEngine::Snapshot(data::TableId table, std::string name) {
  auto lock = co_await maintenance_.Acquire(1);
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
  const auto note = BeginNote(table, /*automatic=*/false);
  THOLOS_CO_RETURN_IF_ERROR(
      co_await TryOnEveryShard([table](ShardEngine& shard) { return shard.Flush(table); }));
  THOLOS_CO_ASSIGN_OR_RETURN(std::string definition, EncodeDefinition(*schema_, table));
  co_return co_await files->Snapshot(std::move(name), std::move(definition), note());
}

Task<absl::StatusOr<std::vector<SnapshotInfo>>> ShardedEngine::ListSnapshots() {
  auto lock = co_await maintenance_.Acquire(1);
  if (stopped_) co_return StoppingNow();
  std::vector<SnapshotInfo> all;
  for (const auto& [id, files] : files_) {
    THOLOS_CO_ASSIGN_OR_RETURN(auto snapshots, co_await files->ListSnapshots());
    for (TableSnapshot& snapshot : snapshots) all.push_back({id, std::move(snapshot)});
  }
  co_return all;
}

Task<absl::Status> ShardedEngine::RemoveSnapshot(data::TableId table, std::string name) {
  auto lock = co_await maintenance_.Acquire(1);
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
  co_return co_await files->RemoveSnapshot(std::move(name));
}

Task<absl::Status> ShardedEngine::RestoreSnapshot(data::TableId table, std::string name) {
  return base::RunOn(LoopOf(0), change_logs_.Load(table, {sstable::TokenInterval::All()},
                                                  AddSnapshotFiles(table, std::move(name))));
}

Task<absl::Status> ShardedEngine::AddSnapshotFiles(data::TableId table, std::string name) {
  auto lock = co_await maintenance_.Acquire(1);
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
  const auto definition = schema_->FindTable(table);
  if (definition == nullptr) co_return absl::NotFoundError("the table was dropped");
  THOLOS_CO_ASSIGN_OR_RETURN(TableFiles::SnapshotFiles snapshot,
                             co_await files->ReadSnapshot(name));
  const bool ours = snapshot.table == table;
  if (!snapshot.definition.empty()) {
    THOLOS_CO_RETURN_IF_ERROR(CheckDefinition(snapshot.definition, *definition));
  } else if (!ours && snapshot.table != definition->declared_id()) {
    co_return absl::FailedPreconditionError(base::StrCat(
        "snapshot ", name, " is of another table, and does not say which columns that had"));
  }
  if (!ours) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto snapshots, co_await files->ListSnapshots());
    co_await deps_.disk->Refresh();
    const int64_t room = std::max<int64_t>(0, deps_.disk->space().Room(DiskUse::kData));
    const auto copied = std::ranges::find(snapshots, name, &TableSnapshot::name);
    if (copied != snapshots.end() && std::cmp_greater(copied->bytes, room)) {
      co_return absl::ResourceExhaustedError(
          base::StrCat("a copy of snapshot ", name, " needs ", base::ShowBytes(copied->bytes),
                       ", and the disk has room for ", base::ShowBytes(room)));
    }
    lock.Release();
    co_return co_await base::RunOn(
        LoopOf(0), RestoreCopies(files, table, std::move(name), std::move(snapshot.tables)));
  }
  THOLOS_CO_ASSIGN_OR_RETURN(
      std::vector<LiveTable> linked,
      co_await files->LinkSnapshot(std::move(name), std::move(snapshot.tables)));
  lock.Release();
  co_return co_await AdoptIndexed(files, table, std::move(linked), nullptr);
}

// Copying reads everything: others do not wait for that.
Task<absl::Status> ShardedEngine::RestoreCopies(FilesPtr files, data::TableId table,
                                                std::string name, std::vector<LiveTable> tables) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const TableFiles::TransferPtr transfer,
      co_await files->BeginTransfer(TableFiles::Direction::kIncoming, "snapshot"));
  absl::Status restored = co_await files->MakeEmpty(transfer);
  if (restored.ok()) {
    restored = co_await base::RunOn(deps_.executor.background(),
                                    files->CopySnapshot(std::move(name), tables, transfer, table));
  }
  if (restored.ok()) restored = co_await AdoptLinks(transfer, files, table, std::move(tables));
  co_await files->RemoveTransferred(transfer);
  files->EndTransfer(transfer);
  co_return restored;
}

// Indexes are built first: others do not wait for that.
Task<absl::Status> ShardedEngine::AdoptIndexed(FilesPtr files, data::TableId table,
                                               std::vector<LiveTable> linked,
                                               TableFiles::TransferPtr transfer) {
  const std::atomic<bool>* const stop = transfer == nullptr ? nullptr : &transfer->stop;
  sstable::TokenIntervals within = {sstable::TokenInterval::All()};
  if (transfer != nullptr) within = transfer->within;
  std::vector<uint64_t> generations;
  for (const LiveTable& live : linked) generations.push_back(live.generation);
  if (layout_.sharding().striped())
    co_await base::RunOn(deps_.executor.background(), FindOwners(files, table, &linked));
  if (stopped_) co_return StoppingNow();
  absl::Status status = co_await TryOnEveryShard([table, &linked, stop](ShardEngine& shard) {
    return shard.IndexIncoming(table, linked, stop);
  });
  auto lock = co_await maintenance_.Acquire(1);
  if (stopped_) co_return absl::UnavailableError("storage: the node is stopping");
  if (status.ok()) status = FindFiles(table).status();
  if (status.ok()) {
    status = co_await Adopt(files, table, std::move(linked), std::move(within));
  } else {
    co_await files->Discard(generations);
  }
  if (status.ok()) co_return status;
  co_await OnEveryShard([table, &generations](ShardEngine& shard) {
    return shard.ForgetIncoming(table, generations);
  });
  co_return status;
}

// All or nothing; what was linked goes if it is nothing.
Task<absl::Status> ShardedEngine::Adopt(FilesPtr files, data::TableId table,
                                        std::vector<LiveTable> linked,
                                        sstable::TokenIntervals within) {
  std::vector<uint64_t> generations;
  for (const LiveTable& live : linked) generations.push_back(live.generation);
  std::vector<IncomingFile> incoming;
  const absl::Status adopted =
      co_await AdoptLinked(files, table, std::move(linked), std::move(within), &incoming);
  const bool done = adopted.ok();
  // Once the shards have them, a compaction may remove them.
  if (const auto here = shards_[0]->FindTable(table); done && here.ok())
    for (const uint64_t generation : generations) co_await (*here)->BackUp(generation);
  std::optional<TableViews::Change> change(std::in_place, files->views());
  for (const auto& tokens : co_await OnEveryShard(
           [table, done](ShardEngine& shard) { return shard.EndAdopt(table, done); })) {
    if (!done || on_adoption_ == nullptr) continue;
    for (const sstable::TokenInterval& interval : tokens) on_adoption_(table, interval);
  }
  change.reset();
  split_wanted_.Set();
  if (!done) co_await files->Discard(std::move(generations));
  // The files are in the table, and the check reports its own failure.
  if (done) (co_await CheckAdoption(table, std::move(incoming), /*readable=*/true)).IgnoreError();
  co_return adopted;
}

Task<absl::Status> ShardedEngine::AdoptLinked(FilesPtr files, data::TableId table,
                                              std::vector<LiveTable> linked,
                                              sstable::TokenIntervals within,
                                              std::vector<IncomingFile>* incoming) {
  THOLOS_CO_RETURN_IF_ERROR(co_await TryOnEveryShard(
      [table, &linked](ShardEngine& shard) { return shard.BeginAdopt(table, linked); }));
  if (before_adoption_ != nullptr) {
    for (const std::vector<IncomingFile>& of_shard : co_await OnEveryShard(
             [table](ShardEngine& shard) { return shard.IncomingFiles(table); })) {
      for (const IncomingFile& file : of_shard) {
        for (const sstable::TokenInterval& range : within) {
          if (const auto tokens = sstable::Intersection(file.tokens, range))
            incoming->push_back({*tokens, file.oldest, file.newest});
        }
      }
    }
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckAdoption(table, *incoming, /*readable=*/false));
  co_return co_await files->InstallLinked(std::move(linked));
}

// Together they share one write of the repair ledger.
Task<absl::Status> ShardedEngine::CheckAdoption(data::TableId table,
                                                std::vector<IncomingFile> incoming, bool readable) {
  std::vector<Task<absl::Status>> checks;
  checks.reserve(incoming.size());
  for (IncomingFile& file : incoming) {
    file.readable = readable;
    checks.push_back(before_adoption_(table, file));
  }
  for (const absl::Status& checked : co_await base::WhenAll(std::move(checks)))
    THOLOS_CO_RETURN_IF_ERROR(checked);
  co_return absl::OkStatus();
}

}  // namespace tholos::storage
