// Read repair during a ring change.
//
// A read asks one replica set. If its repair wrote to that set alone, a value that the read has returned
// could disappear when the ring switches to the other set. A repair is therefore a write like any other,
// and meets the read's consistency level in both sets (coordinator/replica_plan.h).
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/cluster_view.h"
#include "coordinator/read/read_repair.h"
#include "data/read.h"

namespace tholos::coordinator {

// Returns the repairs that must succeed before the read answers. `repair` covers the replicas that were
// read, and `merged` is what they have together. The result has one more repair for each changing token
// range in which some replica lacked something. kUnavailable: too few replicas of such a range are alive.
absl::StatusOr<std::vector<ReadRepair>> PlanRepairs(ClusterView& cluster,
                                                    const data::ReadCommand& command,
                                                    const std::vector<data::Partition>& merged,
                                                    ReadRepair repair);

}  // namespace tholos::coordinator
