// The tables of system_views whose rows come from the node's storage engine (node/system_views.h).
#pragma once

#include <functional>

#include "absl/status/status.h"
#include "base/async/task.h"

namespace tholos::cql {

class RowCollector;

// Adds the rows of the collector's table, if that is one of them. Callable on every shard.
using NodeViewSource = std::function<base::Task<absl::Status>(RowCollector*)>;

}  // namespace tholos::cql
