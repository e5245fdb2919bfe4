// Turns the cluster's report into the rows of a view (cql/system/cluster_views.h).
#pragma once

#include "cql/node_views.h"
#include "node/monitor/report.h"
#include "node/node.h"

namespace tholos::node::monitor {

// On shard 0.
cql::ClusterViewRows RowsOfReport(View view, const Report& report, Node& node, int64_t now_seconds);

}  // namespace tholos::node::monitor
