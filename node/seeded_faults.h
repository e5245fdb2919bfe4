// The seeded bugs of a server process. tholosd has none (no_seeded_faults.cc). The test program
// tholosd-mutants shares its main function, and links tests/linearizability/seeded_faults.cc instead.
#pragma once

#include "base/seeded_bugs.h"

namespace tholos::node {

base::SeededBugs SeededFaults();

}  // namespace tholos::node
