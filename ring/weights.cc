#include "ring/weights.h"

#include <algorithm>
#include <map>
#include <numeric>

namespace tholos::ring {

std::vector<double> FairShares(const std::vector<double>& weights, double replicas) {
  std::vector<size_t> heaviest_first(weights.size());
  std::iota(heaviest_first.begin(), heaviest_first.end(), 0);
  std::ranges::sort(heaviest_first, std::greater(), [&](size_t i) { return weights[i]; });
  double total = std::accumulate(weights.begin(), weights.end(), 0.0);
  std::vector<double> shares(weights.size());
  for (const size_t i : heaviest_first) {
    shares[i] = replicas * weights[i] / total;
    if (shares[i] <= 1) continue;
    shares[i] = 1;
    replicas -= 1;
    total -= weights[i];
  }
  return shares;
}

std::optional<SmallRack> FindSmallRack(const std::vector<NodeInfo>& nodes, const Weights& weights,
                                       const ReplicationStrategy& strategy) {
  std::optional<SmallRack> smallest;
  double least = 1 / 1.25;  // of the copies that a rack should have
  for (const auto& [datacenter, factor] : strategy.by_datacenter) {
    std::map<std::string, std::vector<size_t>> racks;
    std::vector<double> local;
    for (const NodeInfo& node : nodes) {
      if (node.datacenter != datacenter || node.tokens.empty()) continue;
      racks[node.rack].push_back(local.size());
      local.push_back(WeightOf(weights, node.id));
    }
    if (racks.size() > factor) continue;
    const std::vector<double> fair = FairShares(local, factor);
    for (const auto& [rack, members] : racks) {
      double copies = 0;
      for (const size_t member : members) copies += fair[member];
      if (copies >= least) continue;
      least = copies;
      const auto count = static_cast<double>(members.size());
      smallest = SmallRack{datacenter, rack, members.size(), 1 / count, copies / count};
    }
  }
  return smallest;
}

}  // namespace tholos::ring
