// The rows of Cassandra's tables of sizes and tasks in system_views. A figure that Tholos does not keep is null.
#pragma once

#include "backup/snapshots.h"
#include "base/executor.h"
#include "base/metrics.h"
#include "cql/node_views.h"
#include "ring/cluster_state.h"
#include "storage/engine.h"

namespace tholos::node {

// All outlive the source.
struct SystemViewDeps {
  base::Executor& executor;
  const base::Metrics& metrics;
  const ring::ClusterStateHolder& cluster;
  storage::Engine& engine;
  backup::Snapshots* snapshots;  // may be null
};

cql::NodeViewSource MakeSystemViews(SystemViewDeps deps);

}  // namespace tholos::node
