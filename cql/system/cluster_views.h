// The tables of system_views that cover all nodes (docs/reference/virtual-tables.md).
#pragma once

#include <vector>

#include "cql/system/row_collector.h"

namespace tholos::cql {

const std::vector<SystemTablePtr>& ClusterViews();
// What follows one of these in the evidence of a finding may quote keys and values.
inline constexpr std::string_view kErrorInEvidence = "; the last error: ";
inline constexpr std::string_view kRowsInEvidence = "; the rows: ";
// Cuts the evidence there. Returns whether the finding's commands may name rows too.
bool HideValuesOfFinding(bool has_partition_key, std::string* evidence);

bool IsClusterView(const data::TableSchema& table);

// Adds the rows that the request's role may see. Its result gets a warning for whatever could not be collected.
base::Task<absl::Status> AddClusterViewRows(Request* request, RowCollector* out);

}  // namespace tholos::cql
