// Evening out what nodes own, by shifting their tokens a little. Pure.
//
// Well chosen tokens (token_allocator.h) do not stay so: a node that goes leaves its ranges to whoever stands next
// to them, and a keyspace may come with a replication that nobody knew of. A token that is shifted forward hands a
// strip of the ring from one node to its owner. Under each strategy that may be another node:
//
//     ──d────a──▒▒────b──────c──     a's token moves to the end of the strip ▒▒
//                                    one copy:     a gains it, b loses it
//                                    two copies:   a gains it, c loses it
//
// So the shares are linear in the places of the tokens, as long as these keep their order, and there are 16 places
// for each share. One token after the other goes to where the squares of the deviations are least (coordinate
// descent). A token between nodes that differ little stays where it is: few ranges move, and few bytes.
//
// Nodes are compared with those that could own as much: under NetworkTopologyStrategy with those of their datacenter,
// and with those of their rack where each rack must have a copy and racks differ in size. Their shares count
// relative to their weights.
#pragma once

#include <optional>
#include <vector>

#include "ring/cluster_state.h"
#include "ring/strategy.h"
#include "ring/weights.h"

namespace tholos::ring {

// A ring whose spread is greater is evened out until it is kSpreadGoal. Between the two lies what a node that comes or
// goes changes, so that not each of them is followed by shifts.
inline constexpr double kSpreadMax = 0.10;
inline constexpr double kSpreadGoal = 0.05;

// By how much the largest share exceeds the smallest, under the worst of the strategies: 0.1 is by a tenth.
double SpreadOf(const std::vector<NodeInfo>& nodes,
                const std::vector<ReplicationStrategy>& strategies, const Weights& weights = {});

// The weight by which the share of `node` would be fair. Nothing if its tokens make no difference under these strategies.
std::optional<double> WeightOfShare(const NodeId& node, const std::vector<NodeInfo>& nodes,
                                    const std::vector<ReplicationStrategy>& strategies,
                                    const Weights& weights);

// All tokens of the nodes of which some are shifted, added or removed. Nothing if the spread is within the goal, or if that would
// not take away half of what is beyond it. With a hundred nodes it takes some tenths of a second, or seconds if all get new weights.
TokensByNode EvenOut(const std::vector<NodeInfo>& nodes,
                     const std::vector<ReplicationStrategy>& strategies,
                     const Weights& weights = {});

}  // namespace tholos::ring
