// What a quorum acknowledged is at a quorum of those who keep it, at every moment: also while they change. Reads see a
// breach of that only if they ask the nodes that lack something, and nobody else.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/sim_cluster.h"

namespace tholos::sim {

// Looks into the nodes, which takes some virtual milliseconds. `acknowledged`: at QUORUM, elements (c bigint) of
// partitions (p text) of t.`table`. Returns a line for each element that is at too few; none if the ring changed
// meanwhile. A node that does not serve is taken to have all.
// With `at_all` every replica must have them.
std::vector<std::string> ElementsWithoutQuorum(
    SimCluster& cluster, const std::string& table,
    const std::map<std::string, std::vector<uint64_t>>& acknowledged, bool at_all = false);

}  // namespace tholos::sim
