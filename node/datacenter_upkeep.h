// What a cluster of several datacenters does in the background, so that a request at a local level never has to. Shard 0 only.
#pragma once

#include <string>

#include "base/job_runner.h"
#include "base/seeded_bugs.h"
#include "node/cluster_member.h"
#include "node/node_deps.h"

namespace tholos::node {

// From any shard. It needs a majority of the metadata log.
base::Task<absl::Status> CreatePaxosTable(ClusterMember* node, std::string keyspace,
                                          base::Deadline deadline);

// The log's leader gives every keyspace its Paxos table before the first conditional write needs it.
void StartDatacenterUpkeep(ClusterMember& node, const NodeDeps& deps, base::SeededBugs faults,
                           base::JobRunner& jobs);

}  // namespace tholos::node
