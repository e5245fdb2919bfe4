// Chooses the shared SSTables that are split together. Splitting each by itself would multiply the files by the number of shards.
#pragma once

#include <vector>

#include "sstable/compaction/picker.h"

namespace tholos::storage {

// Returns the generations of neighbours from one time window and one level, the oldest window and the lowest level first.
// They have at most `bytes_max`, unless it is a single file.
std::vector<uint64_t> PickSplit(std::vector<sstable::CompactionCandidate> files,
                                const sstable::CompactionStrategy& strategy, uint64_t bytes_max);

}  // namespace tholos::storage
