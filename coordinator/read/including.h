// RequestOptions::including.
#pragma once

#include <algorithm>
#include <span>

#include "base/check.h"
#include "coordinator/replica_plan.h"

namespace tholos::coordinator {

// Makes a read plan of one group need the response of each node in `including` that is in `natural`.
// Those that counted for the level still do.
inline void IncludeReplicas(std::span<const ring::NodeId> including,
                            const ring::ClusterState& state, const ring::ReplicaSet& natural,
                            ReplicaPlan* plan) {
  if (including.empty()) return;
  THOLOS_CHECK(plan->needs.size() == 1);
  uint32_t required = 0;
  for (const ring::NodeId& node : natural) {
    if (std::ranges::count(including, node) == 0) continue;
    ++required;
    const auto target = std::ranges::find(plan->targets, node, &ReplicaPlan::Target::node);
    if (target == plan->targets.end()) {
      plan->targets.push_back({.node = node, .datacenter = state.DatacenterOf(node), .group = 1});
      continue;
    }
    target->group = 1;
    if (plan->needs[0] > 0) --plan->needs[0];
  }
  if (required > 0) plan->needs.push_back(required);
}

}  // namespace tholos::coordinator
