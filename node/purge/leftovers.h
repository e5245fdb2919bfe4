// Finds the files of a node that can hold a purged value, by a walk of its data directory.
//
// The walk passes over only what a purge has rewritten, and what holds no values. Whatever else it meets is reported, also if this code
// has never heard of it.
#pragma once

#include <string>
#include <vector>

#include "node/purge/steps.h"

namespace tholos::node {

// Each is a sentence for the operator. Shard 0 only.
base::Task<absl::StatusOr<std::vector<std::string>>> FindLeftovers(const PurgeContext& context,
                                                                   const PurgeScope& scope);

}  // namespace tholos::node
