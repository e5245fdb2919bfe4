// The doctor's checks of racks and of dead nodes that the cluster may remove. Plans of ring changes share the first.
#pragma once

#include <string>
#include <vector>

#include "base/async/task.h"
#include "cluster/metadata.h"

namespace tholos::node::monitor {

struct Examination;

inline constexpr char kRackAdvice[] =
    "Each rack holds a whole replica. Add nodes to the small racks, or decommission some of the "
    "large ones (docs/guides/change-the-ring.md#from-one-rack-to-three)";

struct CrowdedRack {
  std::string keyspace;  // the one that it is worst for
  ring::SmallRack rack;
  std::string evidence;
};
// As the ring will be after the running change. Pure.
std::vector<CrowdedRack> FindCrowdedRacks(const cluster::Metadata& metadata);

// Only the coordinator runs it.
base::Task<void> CheckRing(Examination* exam);

}  // namespace tholos::node::monitor
