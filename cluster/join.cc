#include "cluster/join.h"

#include <algorithm>

#include "cluster/local_node.h"
#include "ring/token_allocator.h"

namespace tholos::cluster {
namespace {

// Sorted and distinct. A node without seeds founds a cluster of its own.
std::vector<base::Endpoint> SortedSeeds(std::vector<base::Endpoint> seeds,
                                        const base::Endpoint& self) {
  if (seeds.empty()) seeds.push_back(self);
  std::sort(seeds.begin(), seeds.end());
  seeds.erase(std::unique(seeds.begin(), seeds.end()), seeds.end());
  return seeds;
}

bool AllAreMembers(const std::vector<base::Endpoint>& seeds,
                   const std::vector<ring::NodeInfo>& members) {
  return std::all_of(seeds.begin(), seeds.end(), [&members](const base::Endpoint& seed) {
    return std::any_of(members.begin(), members.end(),
                       [&seed](const ring::NodeInfo& node) { return node.internode == seed; });
  });
}

}  // namespace

bool ShouldFound(const FoundQuestion& question) {
  if (question.awaits_seeds) return false;
  const std::vector<base::Endpoint> seeds = SortedSeeds(question.seeds, question.self);
  if (!std::binary_search(seeds.begin(), seeds.end(), question.self) || question.founding) {
    return false;
  }
  for (const base::Endpoint& other : question.starting) {
    if (other < question.self && std::binary_search(seeds.begin(), seeds.end(), other))
      return false;
  }
  return question.heard >= question.asked || question.waited >= kSeedPatience;
}

std::string DefaultDatacenter(const std::vector<ring::NodeInfo>& members) {
  constexpr std::string_view kEarlierDefault = "dc1";
  const auto has = [&members](std::string_view datacenter) {
    return std::any_of(members.begin(), members.end(), [datacenter](const ring::NodeInfo& node) {
      return node.datacenter == datacenter;
    });
  };
  const bool earlier = has(kEarlierDefault) && !has(kDatacenterDefault);
  return std::string(earlier ? kEarlierDefault : kDatacenterDefault);
}

std::vector<data::Token> ChooseTokens(const TokenQuestion& question, base::RandomStream& random) {
  const std::vector<base::Endpoint> seeds = SortedSeeds(question.seeds, question.self);
  const auto rank = std::lower_bound(seeds.begin(), seeds.end(), question.self);
  const bool is_seed = rank != seeds.end() && *rank == question.self;
  if (is_seed && ring::AllHaveSeedTokens(question.members, seeds, ring::kTokensPerNode,
                                         question.cluster_name)) {
    return ring::SeedTokens(static_cast<size_t>(rank - seeds.begin()), seeds.size(),
                            ring::kTokensPerNode, question.cluster_name);
  }
  if (question.waited < kSeedPatience && !is_seed && !AllAreMembers(seeds, question.members)) {
    return {};
  }
  const ring::NodeInfo self{.datacenter = question.datacenter, .rack = question.rack};
  return ring::AllocateTokens(ring::RivalsOf(self, question.members), ring::kTokensPerNode, random);
}

}  // namespace tholos::cluster
