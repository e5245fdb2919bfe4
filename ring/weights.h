// What nodes of different sizes should own. All functions are pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/cluster_state.h"
#include "ring/strategy.h"

namespace tholos::ring {

// A node with twice the weight of another should own twice as much. One that is not listed has the weight 1.
using Weights = std::map<NodeId, double>;

inline double WeightOf(const Weights& weights, const NodeId& node) {
  const auto found = weights.find(node);
  return found == weights.end() ? 1 : found->second;
}

// Divides `replicas` copies of the data by these weights. A node has at most one copy, and the others share what is beyond that.
std::vector<double> FairShares(const std::vector<double>& weights, double replicas);

// While there are no more racks than replicas, each rack holds a whole replica, however small it is. No tokens can change that.
struct SmallRack {
  std::string datacenter;
  std::string rack;
  size_t nodes = 0;
  // These are means of its nodes, as shares of a keyspace.
  double owned = 0;
  double fair = 0;
};
// Returns the rack that exceeds its fair share most, if that is by more than a quarter.
std::optional<SmallRack> FindSmallRack(const std::vector<NodeInfo>& nodes, const Weights& weights,
                                       const ReplicationStrategy& strategy);

}  // namespace tholos::ring
