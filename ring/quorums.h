// Whether some nodes can answer requests by themselves.
#pragma once

#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "ring/cluster_state.h"

namespace tholos::ring {

// The first keyspace of which `nodes` are, for some range, a quorum of all replicas or of those in one
// datacenter; empty: there is none. `moving`: only ranges count whose replicas change.
std::string KeyspaceWithAQuorum(const ClusterState& state, const absl::flat_hash_set<NodeId>& nodes,
                                bool moving = false);

// Whether `nodes` are such a quorum in this keyspace.
bool AreAQuorum(const ClusterState& state, const std::string& keyspace,
                const absl::flat_hash_set<NodeId>& nodes);

// Whether `nodes` are such a quorum of one range's replicas.
bool HaveAQuorum(const ClusterState& state, const ReplicaSet& replicas,
                 const absl::flat_hash_set<NodeId>& nodes);

// The keyspaces of which some range cannot be written while `away` are: at QUORUM, or at LOCAL_QUORUM where
// copies are counted by datacenter. As coordinators count (coordinator/replica_plan.h).
std::vector<std::string> KeyspacesWithoutWrites(const ClusterState& state,
                                                const absl::flat_hash_set<NodeId>& away);

// Whether the table's keyspace has all its replicas in one datacenter, also after a running change. LOCAL_SERIAL is then SERIAL.
bool IsInOneDatacenter(const ClusterState& state, const data::TableId& table);

}  // namespace tholos::ring
