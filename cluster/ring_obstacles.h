// What a ring change needs of nodes that are down, and which command lets it end. All functions are pure.
//
// A change waits for a node that is down if the node has to receive data, or if too few other replicas are
// left to stream from, or if a change of replication takes a range from it. The way out is `tholos remove` with all such nodes, and with --force if writes may
// exist on them alone. FindWayOut does not derive that command from rules: it applies candidates to the
// metadata, as the log would, until nothing is in the way.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/metadata.h"
#include "ring/transfers.h"

namespace tholos::cluster {

using NodeSet = std::set<ring::NodeId>;

struct Outages {
  NodeSet down;
  NodeSet lasting;  // These have been down for so long that a forced change gives up on them.
};

struct StreamSources {
  std::vector<ring::NodeId> nodes;
  NodeSet missing;  // Streaming has to wait for some of these; empty: `nodes` suffice.
};
// `transfer` belongs to the running change, and `state` is that of `now`. A forced change does without a
// source that keeps its copy, or that it removes as dead. Any other source would drop what may be the last copy.
StreamSources ChooseSources(const Metadata& now, const ring::ClusterState& state,
                            const ring::Transfer& transfer, const Outages& outages);

// The running change has switched, and `unaware` may not know it. Returns them if they could still answer reads at a quorum of the old
// replicas. Nodes that are being removed or replaced as dead, or wait for that, do not count.
NodeSet QuorumOfOldRing(const Metadata& now, NodeSet unaware);

// What the running change lacks if the nodes that are down stay down.
struct Obstacles {
  NodeSet blockers;  // It cannot end without some of these.
  // It can go on without these receivers (Excuse). True: they then miss data of users.
  std::map<ring::NodeId, bool> excusable;
};
Obstacles FindObstacles(const Metadata& now, const NodeSet& down);

// Returns the entry that brings the waiting removals and replacements of blockers into the running change.
std::optional<Preempt> PreemptionOf(const Metadata& now, const NodeSet& blockers,
                                    const NodeSet& down);

// A command of the tool.
struct Remedy {
  enum class Verb : uint8_t { kRemove, kDecommission, kCancel };
  Verb verb = Verb::kCancel;
  std::vector<ring::NodeId> nodes;
  bool forced = false;

  // For example "tholos remove 10.0.0.4:7000 10.0.0.5:7000 --force".
  std::string Command(const Metadata& now) const;
};

struct WayOut {
  NodeSet awaited;  // The change waits for these nodes, which are down.
  Remedy remedy;
  // A sentence that tells the operator what to do.
  std::string Advice(const Metadata& now) const;
};
// Returns nothing if the running change ends by itself, or if there is none.
std::optional<WayOut> FindWayOut(const Metadata& now, const NodeSet& down);

// Why a node's turn has not come.
struct TurnWait {
  std::string reason;
  std::optional<Remedy> remedy;  // none: the turn comes by itself
};
std::map<ring::NodeId, TurnWait> ExplainTurns(const Metadata& now, const NodeSet& down);

}  // namespace tholos::cluster
