// One round of reads of many partitions (read_many.h): data from one replica of each, and digests from the others.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "coordinator/coordinator.h"
#include "coordinator/shard_context.h"

namespace tholos::coordinator {

// With neither a result nor an error, the partition has to be read by itself. Its rate limit has admitted it.
struct BatchOutcome {
  std::optional<data::EncodedResult> agreed;  // by as many replicas as the level needs
  absl::Status error;
};

// Returns an outcome for each read. The arguments outlive the task.
base::Task<std::vector<BatchOutcome>> ReadBatchRound(ShardContext& shard,
                                                     std::span<const KeyRead> reads,
                                                     const RequestOptions& options);

}  // namespace tholos::coordinator
