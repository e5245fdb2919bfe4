#include "replica/stored_data.h"

namespace tholos::replica {

base::Task<bool> HasStoredData(storage::Engine& engine, data::TableId table,
                               const sstable::TokenIntervals& tokens) {
  if (tokens.empty()) co_return false;
  const auto stats = co_await engine.Stats(table);
  if (stats.ok() && stats->sstables == 0 && stats->memtable_bytes == 0) co_return false;
  for (const sstable::TokenInterval& interval : tokens) {
    const auto found = co_await engine.Read(
        {.table = table, .range = sstable::RangeOf(interval), .row_limit = 1, .bytes_limit = 1},
        base::Deadline::Infinite());
    if (!found.ok()) co_return !absl::IsNotFound(found.status());
    if (!found->partitions.empty() || found->more) co_return true;
  }
  co_return false;
}

}  // namespace tholos::replica
