#include "node/notices.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/strings.h"

namespace tholos::node {

std::vector<cluster::RepairNotice> PeerNotices(const gossip::Gossiper& gossiper,
                                               const ring::NodeId& self) {
  std::vector<cluster::RepairNotice> notices;
  for (const auto& [id, state] : gossiper.state().endpoints())
    if (id != self && gossiper.IsAlive(id) && !state.Get(gossip::StateKey::kRepair).empty())
      notices.push_back(cluster::RepairNotice::Of(&state));
  return notices;
}

void TellRepair(gossip::Gossiper& gossiper, const repair::Service& repair) {
  std::string notice = repair.Notice().Encode();
  if (gossiper.state().own().Get(gossip::StateKey::kRepair) != notice)
    gossiper.SetOwn(gossip::StateKey::kRepair, std::move(notice));
}

void LoadNotice::Update(gossip::Gossiper& gossiper, uint64_t bytes, base::MonotonicTime now) {
  const uint64_t change = std::max(bytes, told_) - std::min(bytes, told_);
  if (now < next_ && change <= told_ / 10) return;
  gossiper.SetOwn(gossip::StateKey::kLoad, base::StrCat(bytes));
  told_ = bytes;
  next_ = now + absl::Seconds(10);
}

}  // namespace tholos::node
