// How a shard feeds the change logs of its tables.
#include <algorithm>

#include "absl/container/inlined_vector.h"
#include "storage/changes/change_log.h"
#include "storage/shard_engine.h"

namespace tholos::storage {

void ShardEngine::AttachChangeLogs(const ChangeLogsOfTables& logs) {
  has_change_logs_ = !logs.empty();
  for (const auto& [id, table] : tables_) {
    const auto found = logs.find(id);
    const std::shared_ptr<ChangeLog> log = found == logs.end() ? nullptr : found->second;
    if (log == table->change_log()) continue;
    table->SetChangeLog(log);
    if (log != nullptr && log->is_new() &&
        (table->sstable_bytes() > 0 || table->first_unflushed().has_value()))
      log->Mark({.type = ChangeType::kUnlogged});
  }
}

void ShardEngine::LogChanges(LogPosition group, std::span<const data::MutationView* const> writes) {
  absl::InlinedVector<data::TableId, 4> done;
  for (const data::MutationView* write : writes) {
    if (std::ranges::count(done, write->table()) > 0) continue;
    done.push_back(write->table());
    const auto found = tables_.find(write->table());
    if (found == tables_.end() || found->second->change_log() == nullptr) continue;
    if (log_ != nullptr) {
      found->second->change_log()->Append(shard_, group, writes);
    } else {
      found->second->change_log()->Replay(shard_, group, writes);
    }
  }
}

// ReplayOne has checked the records.
void ShardEngine::ReplayChanges(std::span<const ReplayRecord> records) {
  std::vector<data::MutationView> group;
  std::vector<const data::MutationView*> writes;
  for (size_t i = 0; i < records.size(); ++i) {
    if (records[i].needed) group.push_back(*data::MutationView::Parse(records[i].bytes));
    if (i + 1 < records.size() && records[i + 1].position == records[i].position) continue;
    for (const data::MutationView& write : group) writes.push_back(&write);
    LogChanges(records[i].position, writes);
    group.clear();
    writes.clear();
  }
}

}  // namespace tholos::storage
