// Whether all nodes that go by one epoch have the same content: members, their tokens, the schema.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ring/cluster_state.h"
#include "tests/sim/world/sim_cluster.h"

namespace tholos::sim {

// Confined to the simulation's thread. To be shown the cluster after every step: it costs a look at
// a pointer a node.
class Epochs {
 public:
  explicit Epochs(SimCluster& cluster) : cluster_(cluster), latest_(cluster.size()) {}

  void Look();
  // One line for each epoch of which nodes had different content, and each that went back.
  const std::vector<std::string>& violations() const { return violations_; }
  // All nodes serve, and go by one epoch.
  bool AllAgree() const;

 private:
  struct Latest {
    uint64_t incarnation = 0;
    ring::ClusterState::Ptr state;
  };
  struct Content {
    ring::ClusterState::Ptr state;
    int node = 0;  // that had it first
    bool differs = false;
  };
  void Note(int n, const ring::ClusterState::Ptr& state);

  SimCluster& cluster_;
  std::vector<Latest> latest_;
  std::map<uint64_t, Content> contents_;  // by epoch
  std::vector<std::string> violations_;
};

}  // namespace tholos::sim
