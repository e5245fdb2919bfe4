// The tables of system_views that cover all nodes (docs/reference/virtual-tables.md).
#pragma once

#include <vector>

#include "cql/system/row_collector.h"

namespace tholos::cql {

const std::vector<SystemTablePtr>& ClusterViews();
bool IsClusterView(const data::TableSchema& table);

// Adds the rows that the request's role may see. Its result gets a warning for whatever could not be collected.
base::Task<absl::Status> AddClusterViewRows(Request* request, RowCollector* out);

}  // namespace tholos::cql
