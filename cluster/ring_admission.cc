// Whose turn it is to join and to leave: the log's leader sees to it.
//
//   who waits       a ──────────────────────
//                        b ─────────────────
//                              c ───────────
//                              │<── 3 s ──>│ Admit a, b, c        while another change is under way all wait
//
// One that joins and goes away must not hold up the others for long. It waits for another turn then, and
// begins anew.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cluster/proposal_time.h"
#include "cluster/redundancy.h"
#include "cluster/ring_mover.h"
#include "cluster/ring_plan.h"
#include "ring/quorums.h"

namespace tholos::cluster {
namespace {

// Machines that are added together come within that of each other. To wait costs little: a change moves data for
// minutes at least, and each that comes too late moves some of them again.
constexpr absl::Duration kTogetherWithin = absl::Seconds(3);
// One that still drops what it had is waited for so long.
constexpr absl::Duration kReadyWithin = absl::Seconds(15);
// One that is away, and without which writes could go on, is waited for so long; one for which only other nodes
// wait that join or leave, so long.
constexpr absl::Duration kAwayMax = absl::Seconds(30);
constexpr absl::Duration kAwayFromOthersMax = absl::Minutes(15);

}  // namespace

// Nodes that are there, or are not where they must be dead.
std::set<ring::NodeId> RingMover::WhoWaits(const Metadata& now) const {
  std::set<ring::NodeId> waiting;
  for (const auto& [id, turn] : now.turns) {
    const ring::NodeId& leaving = turn.replaces.value_or(id);
    const bool joins = now.IsToJoin(id);
    if (joins && !deps_.gossiper.IsAlive(id)) continue;
    if (turn.dead && deps_.gossiper.IsReachable(leaving)) continue;
    waiting.insert(id);
  }
  return waiting;
}

bool RingMover::IsReady(const Metadata& now, const ring::NodeId& id) const {
  if (!now.IsToJoin(id)) return true;
  const gossip::EndpointState* state = deps_.gossiper.state().Find(id);
  return state != nullptr &&
         RingProgress::Decode(state->Get(gossip::StateKey::kMoving)).began == now.members_epoch;
}

// Withdrawn for the moment. Two of those that join can be too many to be away: of a range that both will keep no
// quorum is left.
base::Task<void> RingMover::SetAsideWhoIsMissed(Metadata::Ptr now) {
  if (now->ring_change->switched || !now->HasTurns()) co_return;
  absl::flat_hash_set<ring::NodeId> away;
  std::vector<ring::NodeId> joining;
  absl::Duration longest;
  for (const auto& [id, absence] : away_since_) {
    const auto member = now->members.find(id);
    if (member == now->members.end() || deps_.gossiper.IsAlive(id)) continue;
    away.insert(id);
    const absl::Duration time = deps_.clock.Now() - absence.since;
    if (member->second.node.status != ring::NodeStatus::kJoining || now->IsToJoin(id) ||
        time < kAwayMax) {
      continue;
    }
    longest = std::max(longest, time);
    joining.push_back(id);
  }
  if (joining.empty()) co_return;
  std::sort(joining.begin(), joining.end());
  Metadata::Ptr without = now;
  std::vector<Withdraw> steps;
  for (const ring::NodeId& id : joining) {
    steps.push_back({without->ring_change->plan, id, /*returns=*/true});
    Applied applied = Apply(*without, without->epoch + 1, steps.back());
    if (!applied.verdict.ok()) co_return;
    without = std::move(applied.next);
    if (!without->ring_change.has_value()) break;
  }
  // Others may lack nodes that would be missed in any case.
  const auto lacking = ring::KeyspacesWithoutWrites(*now->State(), away);
  const auto still_lacking = ring::KeyspacesWithoutWrites(*without->State(), away);
  const auto keyspace = std::find_if(lacking.begin(), lacking.end(), [&](const std::string& each) {
    return std::find(still_lacking.begin(), still_lacking.end(), each) == still_lacking.end();
  });
  const bool harms = keyspace != lacking.end();
  const std::vector<ring::NodeId> receivers = ring::Receivers(*now->State());
  const bool others_wait =
      without->ring_change.has_value() && longest >= kAwayFromOthersMax &&
      std::all_of(receivers.begin(), receivers.end(), [&](const ring::NodeId& id) {
        return now->ring_change->received.contains(id) ||
               std::binary_search(joining.begin(), joining.end(), id);
      });
  if (!harms && !others_wait) co_return;
  const std::string name = now->members.at(steps[0].node).node.internode.ToString();
  deps_.log.Warning(
      "ring", base::StrCat("node ", name,
                           " was to join and cannot be reached. The others go on without it: ",
                           harms ? "writes to keyspace " + *keyspace + " need that"
                                 : "they have waited long enough"));
  (void)co_await deps_.cluster.log().Propose(steps[0], deps_.clock.Now() + kProposal);
}

base::Task<absl::Status> RingMover::AdmitThoseWhoWait() {
  auto& [seen, seen_epoch, came, refused] = admission_;
  const Metadata::Ptr now = deps_.cluster.log().metadata();
  if (!deps_.cluster.log().log().is_leader()) {
    seen.clear();
    co_return absl::OkStatus();
  }
  if (now->ring_change.has_value()) co_await SetAsideWhoIsMissed(now);
  const std::set<ring::NodeId> waiting = WhoWaits(*now);
  if (!std::includes(seen.begin(), seen.end(), waiting.begin(), waiting.end()))
    came = deps_.clock.Now();
  // Each new epoch needs a new report that a node is ready. A deferred node must not overtake a replacement by reporting first.
  const auto is_deferred = [&now](const ring::NodeId& id) {
    return now->turns.at(id).deferred && !now->turns.at(id).dead;
  };
  if (std::exchange(seen_epoch, now->members_epoch) != now->members_epoch &&
      std::ranges::any_of(waiting, is_deferred))
    came = deps_.clock.Now();
  if (seen != waiting) refused = 0;
  seen = waiting;
  const absl::Duration waited = deps_.clock.Now() - came;
  const bool must_wait =
      now->ring_change.has_value() && (!now->TakesNodes() || now->members_epoch == refused);
  if (must_wait || waiting.empty() || waited < kTogetherWithin) co_return absl::OkStatus();
  std::set<ring::NodeId> ready;
  for (const ring::NodeId& id : waiting)
    if (IsReady(*now, id)) ready.insert(id);
  if (ready.empty() || (ready.size() < waiting.size() && waited < kReadyWithin))
    co_return absl::OkStatus();
  if (std::ranges::any_of(ready, is_deferred) && !AdmissionOfDead(*now, ready).nodes.empty())
    std::erase_if(ready, is_deferred);
  Admit admit = co_await ChooseTurns(now, std::move(ready));
  if (admit.nodes.empty()) {
    refused = now->members_epoch;
    co_return absl::OkStatus();
  }
  const auto admitted =
      co_await deps_.cluster.log().Propose(std::move(admit), deps_.clock.Now() + kProposal);
  const std::optional<RingChange>& change = deps_.cluster.log().metadata()->ring_change;
  if (admitted.ok() && change.has_value())
    deps_.log.Info("ring", base::StrCat(change->what, ": begins"));
  co_return admitted.status();
}

}  // namespace tholos::cluster
