// The end of a change of the ring: the log's leader sees to it.
#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "cluster/proposal_time.h"
#include "cluster/repair_notice.h"
#include "cluster/ring_mover.h"
#include "cluster/voters.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kTellTime = absl::Milliseconds(500);
constexpr absl::Duration kLogEvery = absl::Seconds(30);

}  // namespace

// A node that has not heard of the switch may still plan reads by the old ring, and answer them. It does
// no harm as long as such nodes are no quorum of a range that moves: one that knows better refuses. Where they
// are, they are waited for until they are back, or an operator has declared them dead.
bool RingMover::NobodyReadsByTheOldRing() {
  if (options_.faults.Has("settled_at_once")) return true;
  const Metadata& now = metadata();
  NodeSet behind;
  for (const auto& [id, member] : now.members) {
    if (now.RemovesAsDead(id)) continue;
    const gossip::EndpointState* state = deps_.gossiper.state().Find(id);
    const bool knows = id == self() || (state != nullptr && EpochOf(*state) >= now.members_epoch);
    if (knows) continue;
    if (deps_.gossiper.IsAlive(id)) return false;
    behind.insert(id);
  }
  return QuorumOfOldRing(now, behind).empty();
}

// Who leaves has handed its vote over, and there are as many voters as there will be: the next node that
// is lost must not take the majority with it (membership_upkeep.cc chooses them).
bool RingMover::VotersAreReady() const {
  const std::vector<ring::NodeId> voters = deps_.cluster.log().log().voters();
  std::vector<ring::NodeInfo> stay = metadata().Nodes();
  std::erase_if(stay, [this](const auto& node) {
    return node.status == ring::NodeStatus::kLeaving || metadata().IsToJoin(node.id);
  });
  const bool all_stay = std::all_of(voters.begin(), voters.end(), [&stay](const ring::NodeId& id) {
    return std::any_of(stay.begin(), stay.end(), [&id](const auto& node) { return node.id == id; });
  });
  const auto alive = static_cast<size_t>(std::count_if(
      stay.begin(), stay.end(), [&](const auto& node) { return deps_.gossiper.IsAlive(node.id); }));
  return all_stay && voters.size() >= VoterCount(alive);
}

std::vector<ring::NodeId> RingMover::RestoringNodes(const Metadata& now) const {
  std::vector<ring::NodeId> nodes;
  if (!now.ring_change.has_value() || options_.faults.Has("restoring_ignored")) return nodes;
  for (const auto& [id, member] : now.members) {
    if (deps_.gossiper.IsReachable(id) &&
        RepairNotice::Of(deps_.gossiper.state().Find(id)).holds_ring_change)
      nodes.push_back(id);
  }
  return nodes;
}

// A leaving node that is down is not waited for: its hints are lost, as those of any dead machine are.
base::Task<bool> RingMover::LeavingNodesHaveTransferred() {
  const Metadata::Ptr now = deps_.cluster.metadata();
  if (!options_.has_transferred) co_return true;
  for (const auto& [id, member] : now->members) {
    if (member.node.status != ring::NodeStatus::kLeaving || !deps_.gossiper.IsReachable(id))
      continue;
    if (now->RemovesAsDead(id)) continue;
    if (co_await options_.has_transferred(member.node.internode)) continue;
    if (deps_.clock.Now() >= transfer_logged_until_) {
      transfer_logged_until_ = deps_.clock.Now() + kLogEvery;
      deps_.log.Info("ring", base::StrCat("waiting for node ", member.node.internode.ToString(),
                                          " to transfer its hints and its batchlog; stopping that "
                                          "node ends the wait and loses them"));
    }
    co_return false;
  }
  co_return true;
}

base::Task<absl::Status> RingMover::Settle() {
  const std::optional<RingChange> change = metadata().ring_change;
  if (!deps_.cluster.log().log().is_leader() || !change.has_value() || !change->switched ||
      !NobodyReadsByTheOldRing()) {
    co_return absl::OkStatus();
  }
  if (!VotersAreReady() || !co_await LeavingNodesHaveTransferred()) co_return absl::OkStatus();
  if (!RestoringNodes(metadata()).empty()) co_return absl::OkStatus();
  const bool joins = std::ranges::any_of(metadata().members, [](const auto& member) {
    return member.second.node.status == ring::NodeStatus::kJoining;
  });
  const auto settled = co_await deps_.cluster.log().Propose(cluster::Settle{change->plan},
                                                            deps_.clock.Now() + kProposal);
  if (settled.ok()) deps_.log.Info("ring", base::StrCat(change->what, ": done"));
  // New nodes are shown as normal from now on, and open their ports when they learn it.
  if (settled.ok() && joins)
    co_await deps_.cluster.follower().TellAll(*settled, deps_.clock.Now() + kTellTime);
  co_return settled.status();
}

}  // namespace tholos::cluster
