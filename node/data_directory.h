// What a node does with its data directory as a whole. The arguments outlive each task. Shard 0 only.
#pragma once

#include "base/job_runner.h"
#include "cluster/directory_stamps.h"
#include "node/cluster_member.h"
#include "node/node_deps.h"

namespace tholos::node {

// Runs with the directory locked, before anything in it is opened.
base::Task<absl::Status> PrepareDataDirectory(const NodeOptions& options, const NodeDeps& deps,
                                              cluster::StampLocks& locks);

// Gives all directories their stamps (cluster/directory_stamps.h). If an upgrade or a full disk delays that, it starts a job.
base::Task<void> StampNowOrLater(ClusterMember& node, const NodeOptions& options,
                                 const NodeDeps& deps, cluster::StampLocks& locks,
                                 base::JobRunner& jobs);

}  // namespace tholos::node
