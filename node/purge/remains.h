// What a purge leaves on a node, and until when.
#pragma once

#include <string>
#include <vector>

#include "node/purge/steps.h"

namespace tholos::node {

// Each is a sentence for the operator. Those that hold for the whole cluster are the same on all nodes. Shard 0 only.
base::Task<absl::StatusOr<std::vector<std::string>>> FindRemains(const PurgeContext& context,
                                                                 const PurgeScope& scope);

}  // namespace tholos::node
