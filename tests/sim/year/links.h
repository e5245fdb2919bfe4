// Rules that lose or delay chosen messages. Any number of them apply at once, and each ends by
// itself, so a scenario and the background faults do not undo each other.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "base/random.h"
#include "rpc/sim_network.h"

namespace tholos::sim::year {

// A set of machines, one bit each.
using NodeSet = uint32_t;
inline constexpr NodeSet kAllNodes = ~NodeSet{0};
inline NodeSet Only(int n) { return NodeSet{1} << n; }

struct LinkRule {
  NodeSet from = kAllNodes;
  NodeSet to = kAllNodes;
  std::vector<rpc::Verb> verbs;  // requests of these; empty: all messages
  double share = 1;
  absl::Duration delay = absl::InfiniteDuration();  // infinite: the message is lost
};

// The network outlives it.
class Links {
 public:
  // A rule applies until its handle is destroyed or reset.
  using Handle = std::shared_ptr<const LinkRule>;

  Links(rpc::SimNetwork& network, base::RandomStream random);
  ~Links() { network_.SetFilter(nullptr); }
  Links(const Links&) = delete;

  [[nodiscard]] Handle Add(LinkRule rule);
  // Separates `nodes` from all others, in both directions.
  [[nodiscard]] std::vector<Handle> CutOff(NodeSet nodes);
  // The nodes whose metadata log a rule has kept from node n since the last call.
  NodeSet TakeUnreachable(int n) { return std::exchange(unreachable_[Only(n)], 0); }

 private:
  absl::Duration DelayOf(const rpc::SimNetwork::Sent& sent);

  rpc::SimNetwork& network_;
  base::RandomStream random_;
  std::map<NodeSet, NodeSet> unreachable_;
  std::vector<std::weak_ptr<const LinkRule>> rules_;
};

}  // namespace tholos::sim::year
