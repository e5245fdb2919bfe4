// Coverage: whether the logs that a stream has read account for all of the table. All functions are pure.
//
// A replica's data is what it had at the cursor, plus its log since, plus *unlogged* data: what it streamed from
// another node, or applied in a part of its log that has expired. Unlogged data is harmless in two cases.
//
//   a ──stream──> d     The stream has read the log of a to its end since. So d has nothing new.
//   (a gone)  b c d     Every quorum includes b or c, whose logs were read. So no acknowledged write is missed.
//   (a, b gone) c d e   Neither holds: d and e may be the only ones with an acknowledged write. The stream fails.
//
// In the second case, d may still have a write that no quorum acknowledged, and is called *inexact*. Repair takes
// that write to b and c, which log it. If ever all replicas of a token are inexact, the stream starts a snapshot.
//
// The argument needs only the present ring, so any number of ring changes may lie between a cursor and its use.
#pragma once

#include <functional>
#include <vector>

#include "watch/cursor.h"

namespace tholos::watch {

// A part of the watched tokens that has one set of replicas.
struct Placement {
  sstable::TokenInterval tokens;
  ring::ReplicaSet natural;
  ring::ReplicaSet pending;
};
// Empty if the keyspace does not exist.
std::vector<Placement> PlacementsOf(const ring::ClusterState& state, const std::string& keyspace,
                                    sstable::TokenInterval tokens);

// Returns the tokens in which each node may have received undelivered writes without log entries.
// `undelivered` gives the tokens in which a source may have such writes apart from `unlogged`.
TokensByNode Inherited(const UnloggedData& unlogged,
                       const std::function<TokenSet(const ring::NodeId&)>& undelivered);

// Whether a quorum, of all replicas or of one datacenter's, lies in `inherited` and `unread`, with at
// least one node in `inherited`. An acknowledged write may then be in no log that was read.
bool HidesQuorum(const ring::ClusterState& state, const std::string& keyspace,
                 const std::vector<Placement>& placements, const TokensByNode& inherited,
                 const TokensByNode& unread);
// Whether all natural replicas of some token are in `nodes`.
bool HasAllReplicas(const std::vector<Placement>& placements, const TokensByNode& nodes);

// Leaves out each of `nodes` in turn, unless a placement needs it for its quorum.
std::vector<ring::NodeId> ReduceToQuorums(const std::vector<Placement>& placements,
                                          const std::vector<ring::NodeId>& nodes, size_t quorum);

// Empty for a node that is not listed.
TokenSet TokensOf(const TokensByNode& all, const ring::NodeId& node);

}  // namespace tholos::watch
