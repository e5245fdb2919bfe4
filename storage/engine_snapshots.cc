// The notes of snapshots, and the last snapshot of a table whose data is about to go (snapshot_keeper.h).
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/sharded_engine.h"
#include "storage/snapshot_definition.h"
#include "storage/snapshot_keeper.h"

namespace tholos::storage {

using base::Task;

std::function<std::string()> ShardedEngine::BeginNote(const data::TableId& id, bool automatic) {
  const auto table = schema_->FindTable(id);
  if (deps_.keeper == nullptr || table == nullptr) return [] { return std::string(); };
  return deps_.keeper->BeginNote(*table, automatic);
}

// A failure costs only the snapshot: a table must be dropped on a full disk too.
Task<void> ShardedEngine::TakeLastSnapshots(const data::Schema& next) {
  if (deps_.keeper == nullptr) co_return;
  for (const auto& table : schema_->tables()) {
    if (next.FindTable(table->id) != nullptr) continue;
    const std::string name = deps_.keeper->LastSnapshotName(*table, next);
    if (name.empty()) {
      co_await deps_.keeper->OnNoSnapshot(*table);
      continue;
    }
    const absl::Status taken = co_await TakeLastSnapshot(table->id, name);
    if (taken.ok() || absl::IsAlreadyExists(taken) || absl::IsNotFound(taken)) continue;
    deps_.log.Warning("storage",
                      base::StrCat("this node keeps no snapshot of ", table->QualifiedName(), ": ",
                                   base::ToStd(taken.message())));
    co_await deps_.keeper->OnNoSnapshot(*table);
  }
}

// Most of the data is flushed while writes go on, so they are refused only for a moment.
Task<absl::Status> ShardedEngine::TakeLastSnapshot(data::TableId table, std::string name) {
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
  const auto note = BeginNote(table, /*automatic=*/true);
  const auto flush = [table](ShardEngine& shard) { return shard.Flush(table); };
  THOLOS_CO_RETURN_IF_ERROR(co_await TryOnEveryShard(flush));
  co_await OnEveryShard([table](ShardEngine& shard) { return shard.EndWrites(table); });
  THOLOS_CO_RETURN_IF_ERROR(co_await TryOnEveryShard(flush));
  bool empty = true;
  for (uint32_t shard = 0; shard < layout_.shards; ++shard)
    empty = empty && (co_await files->PartOf(shard)).tables.empty();
  if (empty) {
    co_await deps_.keeper->OnEmpty(table, note());
    co_return absl::OkStatus();
  }
  THOLOS_CO_ASSIGN_OR_RETURN(std::string definition, EncodeDefinition(*schema_, table));
  THOLOS_CO_RETURN_IF_ERROR(
      co_await files->Snapshot(std::move(name), std::move(definition), note()));
  deps_.keeper->OnLastSnapshot();
  co_return absl::OkStatus();
}

Task<void> ShardEngine::EndWrites(data::TableId id) {
  const auto table = FindTable(id);
  if (!table.ok()) co_return;
  (*table)->RefuseWrites();
  while ((*table)->purge_guard().writes_under_way() > 0)
    co_await base::SleepFor(absl::Milliseconds(1));
}

// Snapshots leave a dropped table's directory in one rename, which also works on a full disk.
Task<absl::Status> ShardedEngine::KeepSnapshots(std::string name) {
  const std::string tables = TablesDirectory(options_.directory);
  const std::string path = base::StrCat(tables, "/", name);
  const auto snapshots = co_await deps_.fs.List(path + "/snapshots");
  if (!snapshots.ok() && !absl::IsNotFound(snapshots.status())) co_return snapshots.status();
  if (snapshots.ok() && !snapshots->empty()) {
    const std::string kept = base::StrCat(tables, "/", KeptSnapshotsName(name));
    THOLOS_CO_RETURN_IF_ERROR(co_await RemoveTree(deps_.fs, kept));
    THOLOS_CO_RETURN_IF_ERROR(co_await deps_.fs.Rename(path + "/snapshots", kept));
    THOLOS_CO_RETURN_IF_ERROR(co_await deps_.fs.SyncDirectory(tables));
    THOLOS_CO_RETURN_IF_ERROR(co_await deps_.fs.SyncDirectory(path));
  }
  co_return absl::OkStatus();
}

// A crash of release 0.6 can have left the snapshots in this directory.
Task<absl::Status> ShardedEngine::RemoveDroppedDirectory(std::string name) {
  THOLOS_CO_RETURN_IF_ERROR(co_await KeepSnapshots(name));
  co_return co_await RemoveTree(deps_.fs,
                                base::StrCat(TablesDirectory(options_.directory), "/", name));
}

}  // namespace tholos::storage
