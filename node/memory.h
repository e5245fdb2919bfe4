// How the memory of a node is divided. One setting, `memory`, is what the process takes under load;
// each part may be set by itself, too.
//
//   memory      256MiB   1GiB   4GiB    16GiB
//   memtables    24MiB  96MiB 384MiB     1GiB  twice of it while flushes lag (memory_budget.h)
//   clients      32MiB 128MiB 512MiB   512MiB  requests and answers of drivers; of gRPC half as much
//   the rest     80MiB 320MiB  1.2GiB    2GiB  program, reads and compactions under way, filters
//   cache        80MiB 320MiB  1.2GiB 11.3GiB  blocks and rows of SSTables: what is left
//
// While it runs the cache lends the memtables and drivers' requests what it does not use, unless one of
// them was set by itself.
#pragma once

#include <cstdint>
#include <string>

#include "node/config.h"

namespace tholos::node {

inline constexpr uint64_t kMemoryMin = 256u << 20;

// These are the limits of the machine and of the container (control group) that the process is in;
// 0 means that no bound is known.
struct MemoryLimits {
  uint64_t machine = 0;
  uint64_t container = 0;
};
// Reads /proc and /sys under `root`, which is "" but in tests.
MemoryLimits ReadMemoryLimits(const std::string& root = "");

// What a node takes if nobody says: three quarters of its container, which is for it alone, or a
// quarter of a machine, which often has other things to do. At least kMemoryMin.
uint64_t DefaultMemory(const MemoryLimits& limits);

// Gives `memory` and its parts their bytes where they have none.
void DivideMemory(const MemoryLimits& limits, Config* config);

}  // namespace tholos::node
