// What a node does that starts for the first time: pure decisions.
//
//   somebody has the metadata log                      it takes the log from there, chooses tokens and
//                                                      proposes itself
//   nobody has, and this node is a seed                the new seed with the smallest address founds the
//                                                      cluster: once every other seed answered or
//                                                      refused, or patience is over
//   the same, and seeds are given by name              only once every other seed answered
//   nobody has, and it is no seed                      it waits
//
// Two seeds that start at the same moment cannot both found one: each listens before it asks, so at
// least one hears of the other before it decides, and from then on waits for it if its address is
// smaller. (Seeds that cannot reach each other for as long as patience lasts do: hello.h, GivesWay.)
//
// Seeds have combs for tokens (ring::SeedTokens, disjoint for any two), which cut the ring into equal
// parts. So those that are no seeds choose once the seeds have come in, or patience is over.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "base/endpoint.h"
#include "base/random.h"
#include "ring/cluster_state.h"

namespace tholos::cluster {

// How long a node waits for seeds that are not there.
inline constexpr absl::Duration kSeedPatience = absl::Seconds(5);

struct FoundQuestion {
  base::Endpoint self;
  std::vector<base::Endpoint> seeds;
  // Others that start for the first time, too, and were heard of just now.
  std::vector<base::Endpoint> starting;
  bool founding = false;  // one of the seeds begins a cluster just now
  int asked = 0;          // seeds other than this node, ...
  int heard = 0;          // ... that answered, or refused: nobody listens there
  absl::Duration waited;
  // A seed that is given by name has not responded, or old peers may still call. No cluster is founded.
  bool awaits_seeds = false;
};
bool ShouldFound(const FoundQuestion& question);

struct TokenQuestion {
  std::string cluster_name;
  base::Endpoint self;
  std::vector<base::Endpoint> seeds;
  std::vector<ring::NodeInfo> members;
  absl::Duration waited;
  std::string datacenter;
  std::string rack;
};
// Nothing: it waits for seeds.
std::vector<data::Token> ChooseTokens(const TokenQuestion& question, base::RandomStream& random);

// Where a node stands that is not told: kDatacenterDefault, but "dc1" in a cluster that has only
// that of the two. It was the default when the cluster was founded, and its keyspaces name it.
std::string DefaultDatacenter(const std::vector<ring::NodeInfo>& members);

}  // namespace tholos::cluster
