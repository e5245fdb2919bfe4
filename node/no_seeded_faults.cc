#include "node/seeded_faults.h"

namespace tholos::node {

base::SeededBugs SeededFaults() { return {}; }

}  // namespace tholos::node
