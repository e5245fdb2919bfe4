// The ranges and replicas that the options of `nodetool repair` select.
#pragma once

#include <vector>

#include "cli/nodetool/arguments.h"
#include "cli/nodetool/node_client.h"

namespace tholos::cli::nodetool {

// `ring` has the replicas of one keyspace. A repair always compares all replicas of a range, so this throws UsageError if
// -local, -dc, -hosts or -force leaves out a replica of the node's ranges.
std::vector<pb::RepairRangeRequest> RangesToRepair(const std::string& host_id,
                                                   const Arguments& arguments,
                                                   const pb::GetRingResponse& ring);

}  // namespace tholos::cli::nodetool
