// Seeded bugs of repair, which the simulator must find (base/seeded_bug.h).
#pragma once

#include "base/seeded_bug.h"

namespace tholos::repair {

struct Faults {
  using Bug = base::SeededBug;
  Bug purge_by_timer;       // Tombstones are purged after gc_grace_seconds, repaired or not.
  Bug horizon_early;        // A pass leaves out replicas that are down, and advances the horizon.
  Bug peers_marks_ignored;  // A pass compares only what was written on its initiator.
  Bug tombstones_not_compared;  // A pass treats all tombstones as purged.
  Bug loss_unnoticed;           // A node does not check that it still has what it acknowledged.
  Bug stale_copy_merged;        // An old copy is merged although its peers have purged tombstones.
  Bug damage_forgotten;         // A damaged block is dropped, and its rows are not fetched again.
};

}  // namespace tholos::repair
