// Choosing the tokens of a new node, so that every node owns about the share of the data that its weight gives it.
//
// The idea. A node that joins n others of its weight should own 1/(n+1) of the token space, and take it from
// those who own most. A new token at p inside the range (s, t] of another node takes (s, p] from
// it:
//
//     before:   s ├──────────────────────────┤ t     all of it is t's
//     after:    s ├─────────────┼────────────┤ t     (s, p] is p's, (p, t] stays t's
//                               p
//
// So each of the k new tokens goes into the largest range of the node that owns most at that
// moment, and takes 1/k of what is still missing. That balances who comes first for a key. Who
// comes second and third depends on which nodes' tokens lie side by side, so a few dozen plans with
// a little randomness are made, and the one that balances one, two and three copies best is taken.
// What is left uneven, and what becomes so when nodes go, is mended by shifting tokens (token_balance.h).
//
// Nodes that start at the same moment on an empty cluster see none of each other's tokens. If they
// are seeds, the seed list tells them apart: see SeedTokens.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "data/key.h"
#include "ring/cluster_state.h"
#include "ring/weights.h"

namespace tholos::ring {

inline constexpr size_t kTokensPerNode = 16;

// Those of `nodes` from which `node` takes its share: those of its datacenter; and of these those of its rack, if
// there are as many racks as there usually are copies, for then each rack has one.
std::vector<NodeInfo> RivalsOf(const NodeInfo& node, std::vector<NodeInfo> nodes);

// kTokensPerNode among nodes of its own weight. Otherwise it gets as many for its weight as its rivals have, within bounds.
size_t TokenCountFor(double weight, const std::vector<NodeInfo>& rivals, const Weights& weights);

// `count` tokens for a node of that weight, sorted and not among those of `nodes`. Pure but for what is drawn from `random`.
std::vector<data::Token> AllocateTokens(const std::vector<NodeInfo>& nodes, size_t count,
                                        base::RandomStream& random, const Weights& weights = {},
                                        double weight = 1);

// Adds and removes tokens until the nodes have them in proportion to their weights, and kTokensPerNode on average.
std::vector<NodeInfo> WithTokensForWeights(std::vector<NodeInfo> nodes, const Weights& weights);

// The tokens of the seed with rank `index` among the `seed_count` sorted seeds of a new cluster: a
// comb that is disjoint from every other seed's and together with them cuts the token space into
// equal parts. Every node computes the same combs from the same seed list and cluster name.
std::vector<data::Token> SeedTokens(size_t index, size_t seed_count, size_t count,
                                    std::string_view cluster_name);

// True if each of `nodes` is one of `sorted_seeds` and has that seed's comb: the cluster is still
// being founded, and a seed that has no tokens yet may take its comb.
bool AllHaveSeedTokens(const std::vector<NodeInfo>& nodes,
                       const std::vector<base::Endpoint>& sorted_seeds, size_t count,
                       std::string_view cluster_name);

}  // namespace tholos::ring
