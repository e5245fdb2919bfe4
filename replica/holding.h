// Which requests a node has the data for, by a state of the cluster. Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "data/read.h"
#include "ring/cluster_state.h"

namespace tholos::replica {

enum class Use : uint8_t { kRead, kWrite };

// Whether `node` keeps all of `range`. While nodes join or leave, those that will keep it and do not
// yet have its data are written to, and not read from. Keyspaces without replicas (the tables that a
// node keeps for itself) are held everywhere.
bool Holds(const ring::ClusterState& state, const ring::NodeId& node, std::string_view keyspace,
           const data::TokenRange& range, Use use);

// The range of one token.
inline data::TokenRange RangeOf(data::Token token) { return {token - 1, token}; }

// A node may replace a dead one at the same address. Messages name only an address, so the
// replacement then receives whatever is sent to the dead node, and must never answer in its name.

// Returns the members whose address belongs to a joining node. They are dead, whatever gossip says.
std::vector<ring::NodeId> DisplacedNodes(const ring::ClusterState& state);
// Whether a request that arrives at `node` may have been meant for another member.
bool MayStandIn(const ring::ClusterState& state, const ring::NodeId& node);

}  // namespace tholos::replica
