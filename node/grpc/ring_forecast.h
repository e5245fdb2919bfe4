// What a ring change would move and leave behind, in bytes. The estimates assume that each keyspace is spread evenly over the tokens.
#pragma once

#include "cluster/ring_obstacles.h"
#include "cluster/ring_plan.h"
#include "node/node.h"

namespace tholos::v1 {
class ChangeRingResponse;
}

namespace tholos::node {

// On shard 0. `plan` and `response` outlive the task.
base::Task<void> FillForecast(Node& node, cluster::Metadata::Ptr now, const cluster::RingPlan& plan,
                              v1::ChangeRingResponse& response);
// Adds a warning if the last of this node's seeds is among these.
void WarnOfLastSeed(Node& node, const cluster::Metadata& now, const cluster::NodeSet& leaving,
                    v1::ChangeRingResponse& response);

}  // namespace tholos::node
