// Writer (write/write.h) writes the entries of views. This is what others check beforehand.
#pragma once

#include "coordinator/shard_context.h"

namespace tholos::coordinator {

// For a write that must be completed once it has begun. kInvalid: a key is too long. kUnavailable: an entry has too few live replicas.
absl::Status CheckEntries(ShardContext& shard, const data::TableId& table,
                          const data::Partition& update, ConsistencyLevel level);

}  // namespace tholos::coordinator
