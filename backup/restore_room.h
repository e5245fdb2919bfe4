// Whether the nodes have the disk space for a restore.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "backup/sources.h"
#include "ring/cluster_state.h"

namespace tholos::backup {

// Adds what each replica gets of the files. Files of different former replicas hold the same rows, so their mean counts.
void AddIncomingBytes(const TableSource& source, const std::vector<ring::RangeReplicas>& ranges,
                      std::map<ring::NodeId, uint64_t>* incoming);

}  // namespace tholos::backup
