// How a request that has chosen its replicas notices that one of them is sick.
#pragma once

#include <algorithm>
#include <span>

#include "base/async/event.h"
#include "base/async/task.h"
#include "coordinator/cluster_view.h"

namespace tholos::coordinator {

// Waits for `answered` until the deadline, or until a new plan would put a later one of `targets` before an earlier one.
// Meanwhile gossip probes them. Returns whether the event is set.
inline base::Task<bool> AwaitWhileHealthy(const ClusterView& cluster,
                                          std::span<const ReplicaPlan::Target> targets,
                                          base::Event& answered, base::Deadline deadline) {
  constexpr absl::Duration kRecheck = absl::Milliseconds(250);
  const auto is_healthy = [&cluster](const ReplicaPlan::Target& target) {
    return cluster.liveness.IsAlive(target.node) &&
           !cluster.liveness.Avoided()->contains(target.node);
  };
  for (bool first = true;
       !co_await answered.WaitUntil(std::min(deadline, cluster.clock.Now() + kRecheck));
       first = false) {
    if (cluster.clock.Now() >= deadline || !std::ranges::is_partitioned(targets, is_healthy))
      co_return false;
    if (!first) continue;
    for (const ReplicaPlan::Target& target : targets) cluster.liveness.Suspect(target.node);
  }
  co_return true;
}

}  // namespace tholos::coordinator
