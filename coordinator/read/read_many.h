// Coordinator::ReadMany. Each partition has its own plan and quorum, and the requests for one replica share a message.
//
// The batch returns a partition only if its replicas agree. After a mismatch or an error, the partition is read by itself
// (read.h), with read repair and new plans. Slow replicas get spares beside them, as in read_round.h.
#pragma once

#include <vector>

#include "coordinator/coordinator.h"
#include "coordinator/shard_context.h"

namespace tholos::coordinator {

bool CanBatchReads(const RequestOptions& options);
// REQUIRES: CanBatchReads, and there is a read.
base::Task<ReadPages> ReadInBatches(ShardContext& shard, std::vector<KeyRead> reads,
                                    RequestOptions options);

}  // namespace tholos::coordinator
