// Which members keep the metadata log: up to seven, an odd number of them, spread over datacenters and
// racks, so that the loss of one of these leaves a majority where that is possible. All others follow.
#pragma once

#include <functional>
#include <vector>

#include "ring/cluster_state.h"

namespace tholos::cluster {

inline constexpr size_t kVotersMax = 7;

// This many of the members vote. An even number bears no more losses than the odd one below it.
constexpr size_t VoterCount(size_t members) {
  const size_t most = members < kVotersMax ? members : kVotersMax;
  return most == 0 ? 0 : most - (1 - most % 2);
}

// `voters`: those of now, which stay where that spreads them as well. `present`: alive, or away for a
// moment only; others are taken if there are not enough.
std::vector<ring::NodeId> ChooseVoters(const std::vector<ring::NodeInfo>& members,
                                       const std::vector<ring::NodeId>& voters,
                                       const std::function<bool(const ring::NodeId&)>& present);

}  // namespace tholos::cluster
