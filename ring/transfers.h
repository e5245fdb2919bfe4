// Transfers: which data a node must get before it can keep what a change of the ring gives it. Pure.
//
// The promise to keep: what a level of QUORUM acknowledged before is still at a quorum afterwards. So a
// node gets a range either from the one whose place it takes (then the set as a whole knows as much
// as before), or, where that one is dead or there is none, from so many of the others that every write
// which a quorum has is among what they send:
//
//     a b c  ->  b c d     d takes a's place: from a alone; without a: from b and c
//     a b c  ->  c d e     d takes a's place and e takes b's: each place has one successor
//     a      ->  a b c     a new factor: b and c each from a
//     a b c  ->  a         a smaller one: a from b or c, as it may lack what those two have
//
// QUORUM counts the copies of all datacenters, LOCAL_QUORUM those of one. Both promises are kept:
//
//     a b | c d  ->  b e | c d     e takes a's place, and a is dead: from b, and from c or d
//     a b c | d e f  ->  a b c     a datacenter is dropped: a from d and e; if these are removed as dead, from b and c
//
// A node that is rebuilt counts as having nothing: it gets each of its ranges from so many of the others, or of those
// in the datacenter that was named.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "data/read.h"
#include "ring/cluster_state.h"

namespace tholos::ring {

struct Transfer {
  std::string keyspace;
  data::TokenRange range;
  // Whose place the node takes, if that is one: what it sends is enough.
  std::optional<NodeId> replaced;
  // Or so many of these, in any order.
  ReplicaSet others;
  size_t others_needed = 0;
  // And so many of these, in other datacenters.
  ReplicaSet far;
  size_t far_needed = 0;
  friend bool operator==(const Transfer&, const Transfer&) = default;
};

// By keyspace and range; those of keyspaces without tables are left out.
std::vector<Transfer> TransfersTo(const ClusterState& state, const NodeId& node);

// Returns the replicas of a transfer that TransfersTo gave for this state.
const TokenReplicas& ReplicasOf(const ClusterState& state, const Transfer& transfer);

// The nodes that have any; once the ring is switched, those that are still written to and go.
std::vector<NodeId> Receivers(const ClusterState& state);

}  // namespace tholos::ring
