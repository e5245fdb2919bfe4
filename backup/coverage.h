// Whether the data of some replicas is enough. All functions are pure.
//
// A write at QUORUM or LOCAL_QUORUM is on a quorum of its range's replicas. Copies of the range therefore
// hold all such writes unless the replicas without a copy are a quorum by themselves.
#pragma once

#include <map>
#include <string>

#include "replica/token_set.h"
#include "ring/cluster_state.h"

namespace tholos::backup {

// The tokens that reads ask `node` for.
replica::TokenSet OwnedTokens(const ring::ClusterState& state, const std::string& keyspace,
                              const ring::NodeId& node);

// `copies` has the tokens of which each node has given a complete copy. Returns the tokens in which
// acknowledged writes may be missing.
replica::TokenSet UncoveredTokens(const ring::ClusterState& state, const std::string& keyspace,
                                  const std::map<ring::NodeId, replica::TokenSet>& copies);

// The replicas that a table's files are from.
struct Redundancy {
  ring::ClusterState::Ptr ring;  // Null: they are not known.
  std::string keyspace;
  std::map<ring::NodeId, replica::TokenSet> copies;
  int64_t taken_micros = 0;
  int64_t grace_seconds = 0;
};

}  // namespace tholos::backup
