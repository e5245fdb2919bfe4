// What a node tells its peers by gossip about its data, and hears of theirs. Shard 0 only.
#pragma once

#include <cstdint>
#include <vector>

#include "base/time.h"
#include "gossip/gossiper.h"
#include "repair/service.h"

namespace tholos::node {

// Those of the live peers.
std::vector<cluster::RepairNotice> PeerNotices(const gossip::Gossiper& gossiper,
                                               const ring::NodeId& self);
void TellRepair(gossip::Gossiper& gossiper, const repair::Service& repair);

// Tells how much data there is every ten seconds, and sooner when it is a tenth more or less than the peers know.
class LoadNotice {
 public:
  void Update(gossip::Gossiper& gossiper, uint64_t bytes, base::MonotonicTime now);

 private:
  uint64_t told_ = 0;
  base::MonotonicTime next_;
};

}  // namespace tholos::node
