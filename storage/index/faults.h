// The type of EngineOptions::index_faults, which has no effect (base/seeded_bug.h).
#pragma once

#include "base/seeded_bug.h"

namespace tholos::storage {

struct IndexFaults {
  using Bug = base::SeededBug;
  Bug old_data_skipped;
  Bug compacted_skipped;
  Bug memory_skipped;
};

}  // namespace tholos::storage
