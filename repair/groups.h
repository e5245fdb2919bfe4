// Which tables are repaired, and among which nodes. All functions are pure.
#pragma once

#include <string_view>
#include <vector>

#include "replica/token_set.h"
#include "ring/cluster_state.h"

namespace tholos::repair {

enum class Care : uint8_t {
  kNone,       // The table has no other copies, or holds only traces.
  kAfterLoss,  // Paxos state. Spreading it across datacenters would disturb LOCAL_SERIAL rounds.
  kFull,
};
Care CareOf(const ring::ClusterState& state, const data::TableSchema& table);

// All tokens of a keyspace that have the same replicas. One session repairs tokens of one group.
struct Group {
  ring::ReplicaSet replicas;  // sorted
  ring::ReplicaSet pending;   // sorted
  // Data is being streamed, and a stream may be older than a pass. The horizon must not advance then.
  bool changing = false;
  replica::TokenSet tokens;

  bool Has(const ring::NodeId& node) const;
};
// Returns no groups for a keyspace without a replication strategy.
std::vector<Group> GroupsOf(const ring::ClusterState& state, std::string_view keyspace);

// Returns the tokens that `node` holds or is about to hold, and that another node has too.
replica::TokenSet SharedTokens(const std::vector<Group>& groups, const ring::NodeId& node);

// Returns the tokens for which reads go to `node`.
replica::TokenSet ServedTokens(const std::vector<Group>& groups, const ring::NodeId& node);
bool TakesPartInChange(const std::vector<Group>& groups, const ring::NodeId& node);

// Returns the first tokens, up to about `share` of all tokens.
replica::TokenSet FirstTokens(const replica::TokenSet& tokens, double share);

}  // namespace tholos::repair
