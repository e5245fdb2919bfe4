// The target of a hint is a node, or all replicas in another datacenter. A datacenter's id is a hash of its name.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

#include "base/checksum.h"
#include "base/coding.h"
#include "ring/cluster_state.h"

namespace tholos::coordinator {

// Its first half is zero, which no host id's is.
inline ring::NodeId HintTargetOf(std::string_view datacenter) {
  std::string bytes(8, '\0');
  base::PutFixed64(&bytes, base::Checksum64(datacenter));
  return ring::NodeId::FromBytes(bytes).value();
}

// Returns nothing for a node, and for a datacenter that is gone.
inline std::vector<ring::NodeId> NodesOfDatacenterTarget(const ring::ClusterState& state,
                                                         const ring::NodeId& target) {
  std::vector<ring::NodeId> nodes;
  if (state.Find(target) != nullptr) return nodes;
  for (const std::string& datacenter : state.datacenters()) {
    if (HintTargetOf(datacenter) != target) continue;
    for (const auto& [id, node] : state.nodes())
      if (node.datacenter == datacenter) nodes.push_back(id);
  }
  return nodes;
}

// Returns those of `nodes` that take writes of the token.
inline std::vector<ring::NodeId> ReplicasAmong(const std::vector<ring::NodeId>& nodes,
                                               const ring::ClusterState& state,
                                               const data::TableId& table, data::Token token) {
  std::vector<ring::NodeId> found;
  const data::TableSchema* const schema = state.schema().PeekTable(table);
  if (schema == nullptr) return found;
  const auto replicas = state.FindTokenReplicas(schema->keyspace, token);
  if (!replicas.ok()) return found;
  for (const ring::ReplicaSet* set : {&(*replicas)->natural, &(*replicas)->pending})
    for (const ring::NodeId& node : *set)
      if (std::ranges::binary_search(nodes, node)) found.push_back(node);
  return found;
}

}  // namespace tholos::coordinator
