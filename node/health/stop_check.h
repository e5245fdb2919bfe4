// Whether nodes can stop now without failing requests, and could start again. It reserves nothing: stop_lease.h does.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "coordinator/consistency.h"
#include "node/cluster_member.h"
#include "node/node_deps.h"

namespace tholos::node {

struct Health;

struct StopCheck {
  // Some rows of the keyspace would be unavailable at this level.
  struct Loss {
    std::string keyspace;
    coordinator::ConsistencyLevel level;
    std::string datacenter;  // of the coordinator, for a local level
  };

  std::map<ring::NodeId, std::string> unavailable;   // the other members that do not count, and why
  std::map<ring::NodeId, std::string> cannot_start;  // those that would stop for good, and why
  std::vector<Loss> losses;
  size_t voters = 0;  // of the metadata log
  size_t voters_left = 0;
  bool loses_majority = false;
};

// Asks all nodes. On shard 0. REQUIRES: the levels are valid for writes.
base::Task<absl::StatusOr<StopCheck>> CheckStop(Health& health, std::set<ring::NodeId> stopping,
                                                std::set<coordinator::ConsistencyLevel> levels);

}  // namespace tholos::node
