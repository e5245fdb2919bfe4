// When the cluster may restore lost replicas ahead of other changes, or without an operator. All functions are pure, and try their
// entries on the metadata as the log would.
#pragma once

#include <optional>
#include <string>

#include "cluster/metadata.h"
#include "cluster/ring_obstacles.h"

namespace tholos::cluster {

// Returns the entry that begins those of the `waiting` turns which remove or replace dead nodes. It has no nodes if none can begin.
Admit AdmissionOfDead(const Metadata& now, const NodeSet& waiting);

// The running change makes no progress, because of these receivers. Returns the entry that lets a removal or replacement of dead
// nodes pass it, if there is one that could end then.
std::optional<GiveWay> ChooseWayToGive(const Metadata& now, const NodeSet& stalled,
                                       const NodeSet& down);

// Returns why the dead `node` must wait for an operator, or else an empty text. The keyspaces of `system` do not count.
std::string ObstacleToRemoval(const Metadata& now, const ring::NodeId& node, const NodeSet& down,
                              const data::Schema& system);

}  // namespace tholos::cluster
