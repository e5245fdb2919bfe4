// Turns the cluster's report into the rows of a view (cql/system/cluster_views.h).
#pragma once

#include "cql/node_views.h"
#include "node/cluster_member.h"
#include "node/monitor/parts.h"
#include "node/monitor/report.h"
#include "node/node_deps.h"

namespace tholos::node::monitor {

// On shard 0.
cql::ClusterViewRows RowsOfReport(View view, const Report& report, ClusterMember& node,
                                  cluster::RingMover& ring, int64_t now_seconds);

}  // namespace tholos::node::monitor
