// Coordinator::Find: the rows of a token range, or of one partition, that secondary indexes find.
//
//   1. of each piece of the range, as many replicas as the level needs say at what places their
//      indexes have the terms (place_finder.h)
//   2. the rows at these places are read at the level, like any other
//
// What a row really has is settled by reading it: that it was changed or deleted since, at a replica
// that does not find it, cannot be missed.
//
// The page leaves out a partition's later rows only if it has per_partition_limit rows of it. It may have more than that.
#pragma once

#include <functional>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/executor.h"
#include "coordinator/coordinator.h"
#include "coordinator/shard_context.h"

namespace tholos::coordinator {

// The shards of this node, whose contexts are used on their loops.
struct AllShards {
  base::Executor& executor;
  std::function<ShardContext&(int shard)> context;
};

// On the shard of `shard`.
base::Task<absl::StatusOr<ReadPage>> ReadIndexed(ShardContext& shard, AllShards shards,
                                                 IndexCondition condition,
                                                 data::ReadCommand command, RequestOptions options);

}  // namespace tholos::coordinator
