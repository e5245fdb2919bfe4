#include "replica/stored_data.h"
#include "base/no_space.h"
#include "base/status_macros.h"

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

base::Task<absl::Status> ApplyForRead(storage::Engine& engine, std::string_view encoded_mutation,
                                      base::Deadline deadline) {
  absl::Status applied = co_await engine.ApplyKept(encoded_mutation, deadline);
  if (!base::IsNoSpace(applied)) co_return applied;
  THOLOS_CO_ASSIGN_OR_RETURN(data::Mutation mutation, data::DecodeMutation(encoded_mutation));
  data::ReadCommand read{.table = mutation.table, .key = mutation.update.key};
  for (const data::Row& row : mutation.update.rows)
    read.slices.push_back({row.clustering, row.clustering + '\0'});
  read.row_limit = read.slices.size() + 1;
  read.bytes_limit += encoded_mutation.size();
  THOLOS_CO_ASSIGN_OR_RETURN(const data::ReadResult found,
                             co_await engine.Read(std::move(read), deadline));
  for (const data::Partition& stored : found.partitions) {
    data::Partition merged = stored;
    data::MergeInto(&merged, mutation.update);
    if (merged == stored) co_return absl::OkStatus();
  }
  co_return co_await engine.ApplyReadRepair(encoded_mutation, deadline);
}

}  // namespace tholos::replica
