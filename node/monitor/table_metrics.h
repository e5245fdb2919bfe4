// The metrics tholos_table_*, of the busiest and the largest tables of this node.
#pragma once

#include <cstddef>

#include "node/monitor/local_reports.h"

namespace tholos::node::monitor {

// So many tables have series for their requests, and so many more for their size.
inline constexpr size_t kTablesOfARankingMax = 50;

// Replaces all their series. On shard 0.
base::Task<absl::Status> PublishTableMetrics(const LocalReports* local);

}  // namespace tholos::node::monitor
