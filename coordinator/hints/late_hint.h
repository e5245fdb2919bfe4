// What may still be delivered of a hint that is older than its table's gc_grace_seconds.
//
// The other replicas may have purged a tombstone that was written after the hint, so a value in the
// hint could bring a deleted row back. A deletion in the hint cannot, and dropping it could: the
// target would keep a row whose tombstone the others purge. So deletions are delivered at any age.
#pragma once

#include <cstdint>

#include "data/partition.h"

namespace tholos::coordinator {

// Removes from `update` all that is live at `now_seconds`. Returns whether there was any. A deletion that only makes room for new
// elements goes with them: alone it would erase a collection that was overwritten, or the counter shards that were folded.
bool RemoveLiveValues(data::Partition* update, int64_t now_seconds);

}  // namespace tholos::coordinator
