// Finds out whether an SSTable from elsewhere can be used by one shard as it is.
#pragma once

#include <memory>
#include <optional>

#include "base/sharding.h"
#include "sstable/reader.h"

namespace tholos::sstable {

// Returns the shard that owns all tokens of the table, if there is one. It reads one block for each of that shard's stripes at
// most, and stops at the first token of another shard.
base::Task<absl::StatusOr<std::optional<int>>> SoleOwnerOf(std::shared_ptr<const SSTable> table,
                                                           base::Sharding sharding);

}  // namespace tholos::sstable
