// The tables of system_views whose rows come from the node's storage engine (node/system_views.h).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/time.h"

namespace tholos::cql {

class RowCollector;

// Adds the rows of the collector's table, if that is one of them. Callable on every shard.
using NodeViewSource = std::function<base::Task<absl::Status>(RowCollector*)>;

struct ClusterViewRows {
  std::vector<std::map<std::string_view, std::string>> rows;  // values by column name
  std::vector<std::string> warnings;                          // what the rows lack
};
// Returns the rows of a view that covers all nodes (system/cluster_views.h). Callable on every shard.
using ClusterViewSource =
    std::function<base::Task<absl::StatusOr<ClusterViewRows>>(std::string view, base::Deadline)>;

}  // namespace tholos::cql
