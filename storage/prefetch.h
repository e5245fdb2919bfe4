// Lets the cache misses of several reads overlap (memtable/lookahead.h).
#pragma once

#include <span>

#include "storage/engine.h"

namespace tholos::storage {

inline constexpr size_t kPrefetchedReadsMax = 16;

// Changes nothing but time. REQUIRES: the commands have keys of the current shard.
void PrefetchReads(Engine& engine, std::span<const data::ReadCommand* const> commands);

}  // namespace tholos::storage
