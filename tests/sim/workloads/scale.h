// What gossip and the metadata log cost, and how fast they are, as a cluster grows: one row of a
// table for each size.
#pragma once

#include <cstdint>
#include <vector>

namespace tholos::sim {

// Without faults but those that are measured. Returns the exit code: 0 if every cluster came up and
// agreed in the end.
int PrintScale(const std::vector<int>& sizes, uint64_t seed);

}  // namespace tholos::sim
