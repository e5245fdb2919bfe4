// Seeded bugs of backups and restores, which the simulator must find. Never set by the server program.
#pragma once

#include "base/seeded_bug.h"

namespace tholos::backup {

struct Faults {
  base::SeededBug coverage_unchecked;    // a backup succeeds without a quorum's data
  base::SeededBug one_replica_loaded;    // a piece reaches only one of its replicas
  base::SeededBug one_copy_restored;     // only one replica's files of a range are read
  base::SeededBug log_replayed_too_far;  // a point-in-time restore replays whole rounds
};

}  // namespace tholos::backup
