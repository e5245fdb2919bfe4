// What a node does with its data directory as a whole. The arguments outlive each task. Shard 0 only.
#pragma once

#include "base/async/event.h"
#include "cluster/directory_stamps.h"
#include "node/node.h"

namespace tholos::node {

// Runs with the directory locked, before anything in it is opened.
base::Task<absl::Status> PrepareDataDirectory(const NodeOptions& options, const NodeDeps& deps,
                                              cluster::StampLocks& locks);

// Returns whether all directories have their stamps (cluster/directory_stamps.h). An upgrade or a full disk can delay them.
base::Task<bool> StampIfPossible(Node& node, const NodeOptions& options, const NodeDeps& deps,
                                 cluster::StampLocks& locks);
base::Task<void> StampLater(Node& node, const NodeOptions& options, const NodeDeps& deps,
                            cluster::StampLocks& locks, base::Event& stopping);

}  // namespace tholos::node
