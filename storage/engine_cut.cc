// Snapshots of several tables as of one moment, the cut.
//
// Each shard freezes the memtables of all the tables in one step. Until a table's snapshot has its links, nothing newer of that table
// is flushed. Writes go on meanwhile, and so do schema changes, unless they drop or truncate a table that still waits for its turn.
#include <utility>

#include "base/status_macros.h"
#include "storage/sharded_engine.h"
#include "storage/snapshot_definition.h"

namespace tholos::storage {

base::Task<std::vector<absl::Status>> ShardedEngine::SnapshotTogether(
    std::vector<data::TableId> tables, std::string name, std::function<absl::Status()> on_cut) {
  const auto turn = co_await cutting_.Acquire(1);
  std::vector<std::function<std::string()>> notes;
  std::vector<absl::Status> outcomes;
  {
    const auto lock = co_await maintenance_.Acquire(1);
    for (const data::TableId& table : tables) {
      outcomes.push_back(FindFiles(table).status());
      notes.push_back(BeginNote(table, /*automatic=*/false));
    }
    if (stopped_) co_return outcomes;
    co_await OnEveryShard([&tables](ShardEngine& shard) { return shard.BeginCut(tables); });
  }
  const absl::Status wanted = on_cut();
  for (size_t i = 0; i < tables.size(); ++i) {
    outcomes[i].Update(wanted);
    if (outcomes[i].ok()) outcomes[i] = co_await SnapshotOfCut(tables[i], name, notes[i]);
    co_await OnEveryShard([table = tables[i]](ShardEngine& shard) { return shard.EndCut(table); });
  }
  co_return outcomes;
}

// It needs no lock, because a table that has a cut does not stop, and its files go only after that.
base::Task<absl::Status> ShardedEngine::SnapshotOfCut(data::TableId table, std::string name,
                                                      std::function<std::string()> note) {
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
  THOLOS_CO_RETURN_IF_ERROR(
      co_await TryOnEveryShard([table](ShardEngine& shard) { return shard.FlushCut(table); }));
  THOLOS_CO_ASSIGN_OR_RETURN(std::string definition, EncodeDefinition(*schema_, table));
  co_return (co_await files->Snapshot(std::move(name), std::move(definition), note())).status();
}

base::Task<void> ShardEngine::BeginCut(const std::vector<data::TableId>& tables) {
  for (const data::TableId& id : tables) {
    const absl::StatusOr<TablePtr> table = FindTable(id);
    if (table.ok() && cut_tables_.emplace(id, *table).second)
      (*table)->BeginCut(log_->next_position());
  }
  co_return;
}

base::Task<absl::Status> ShardEngine::FlushCut(data::TableId id) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return absl::UnavailableError("storage: the node is stopping");
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(id));
  co_return co_await AwaitFlush(table, table->FlushCut());
}

base::Task<void> ShardEngine::EndCut(data::TableId id) {
  if (const auto cut = cut_tables_.extract(id)) cut.mapped()->EndCut();
  co_return;
}

}  // namespace tholos::storage
