// Health: whether this node is fit to serve, and whether it may be restarted or downgraded (docs/internals/health.md).
#pragma once

#include "base/job_runner.h"
#include "node/health/disk_health.h"
#include "node/health/format_hold.h"
#include "node/health/readiness.h"
#include "node/health/start_check.h"
#include "node/health/stop_lease.h"
#include "node/health/trial_write.h"

namespace tholos::node {

// It is made before the transport starts, on shard 0.
struct Health {
  explicit Health(const HealthContext& shared) : context(shared) {}
  // After the gossiper has started.
  void Start(base::JobRunner& jobs);
  // After the runner has begun to stop. The scope waits for the rest.
  void BeginStop(base::Scope& scope);
  // Node::Peers.
  std::vector<PeerView> Peers() const;

  const HealthContext context;
  Readiness readiness{context};
  TrialWrite trial{context};
  DiskHealth disk{context, trial, readiness};
  StopLeases leases{context};
  FormatHold hold{context};
  StartCheck next_start{context};
};

}  // namespace tholos::node
