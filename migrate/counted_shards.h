// Counter shards whose clocks count from 1, as those of ScyllaDB and old Cassandra do.
//
// There a deletion is compared with the cell's timestamp, and two versions of a shard with their clocks. Here one
// timestamp serves for both (data/counter.h), and such a clock would lie below every deletion. So there are two steps:
//
//   1. Each version becomes a cell of its own, with the clock in its path and the source cell's timestamp.
//   2. A merge of all files applies the deletions. Of the versions that remain, the one with the highest clock becomes
//      the shard. Its clock counts on from the deletion over its row, if there is one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "data/counter.h"
#include "migrate/run_writer.h"

namespace tholos::migrate {

// Step 1. A shard whose clock is a time is final.
data::Cell CellOfShard(data::ColumnId column, const data::CounterShard& shard,
                       data::Timestamp cell_timestamp);

// Step 2 for one merged row. `covering` is the newest deletion of its partition or range.
void SettleShards(data::Deletion covering, data::Row* row);

// Step 2 for the files of step 1. The caller finishes `writer`.
base::Task<absl::Status> MergeCounterFiles(base::FileSystem& fs, std::vector<std::string> paths,
                                           RunWriter& writer);

}  // namespace tholos::migrate
