// What a quorum acknowledged is at a quorum of those who keep it, at every moment: also while they change. Reads see a
// breach of that only if they ask the nodes that lack something, and nobody else.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/world/sim_cluster.h"

namespace tholos::sim {

// What earlier checks have learnt about the members that are down.
struct Downtime {
  uint64_t incarnation = 0;  // of its machine; 0 if it has none any more
  // How many elements of each partition were acknowledged when the member was first found down.
  std::map<std::string, size_t> acknowledged;
};
using Downtimes = std::map<ring::NodeId, Downtime>;

// Looks into the nodes, which takes some virtual milliseconds. `acknowledged`: at QUORUM, elements (c bigint) of
// partitions (p text) of t.`table`. Returns a line for each element that is at too few; none if the ring changed
// meanwhile.
//
// A node that is down cannot be read. With `downtimes`, which the caller keeps between checks, it lacks every
// element that was written after it went down; this requires that one client writes a partition's elements one
// after another. Only for older elements does it get the benefit of the doubt.
//
// With `at_all` every replica must have the elements. The check then waits for the nodes to serve, and one that
// does not lacks everything.
std::vector<std::string> ElementsWithoutQuorum(
    SimCluster& cluster, const std::string& table,
    const std::map<std::string, std::vector<uint64_t>>& acknowledged, bool at_all = false,
    Downtimes* downtimes = nullptr);

}  // namespace tholos::sim
