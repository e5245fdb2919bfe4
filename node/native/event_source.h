// Watches the cluster on shard 0 and tells the native server's clients what changed. It looks five
// times a second: what came and went in between is not told, and a burst of changes is one batch.
#pragma once

#include "base/job_runner.h"
#include "node/cluster_member.h"
#include "node/native/changes.h"
#include "node/native/server.h"

namespace tholos::node::native {

// Confined to shard 0. All outlive it.
class EventSource {
 public:
  EventSource(const ClusterMember& node, Server& server, base::Metrics& metrics, base::Log& log)
      : node_(node), server_(server), jobs_(metrics, log) {}

  void Start();
  // Tells what has changed until now, then ends.
  base::Task<void> Stop();

 private:
  void Look();
  ClusterView View() const;

  const ClusterMember& node_;
  Server& server_;
  ClusterView last_;
  base::JobRunner jobs_;
};

}  // namespace tholos::node::native
