// The log's leader restores redundancy (redundancy.h): a stalled change gives way, and a node that stays dead is removed.
#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "cluster/proposal_time.h"
#include "cluster/redundancy.h"
#include "cluster/repair_notice.h"
#include "cluster/ring_entries.h"
#include "cluster/ring_mover.h"

namespace tholos::cluster {
namespace {

// A receiver that restarts is back within this time.
constexpr absl::Duration kStalledAfter = absl::Seconds(30);
// After a partition the nodes return one by one, and the last one must not be taken for a single dead node.
constexpr absl::Duration kOthersUpFor = absl::Minutes(5);
// These are counted in rounds of a second and not by the clock. A leader that was frozen thus hears gossip before it acts.
constexpr int kRemovalConfirmations = 5;
// Of a longer pause between two rounds, as in a freeze, this node cannot say who was dead.
constexpr absl::Duration kRoundMax = absl::Seconds(2);
constexpr absl::Duration kRemovalRetry = absl::Seconds(10);

bool IsOnItsWayOut(const Metadata& now, const ring::NodeId& id) {
  return now.RemovesAsDead(id) || std::ranges::any_of(now.turns, [&id](const auto& turn) {
           return turn.second.dead && turn.second.replaces.value_or(turn.first) == id;
         });
}

}  // namespace

base::Task<void> RingMover::GiveWayIfStalled(Metadata::Ptr now) {
  if (!now->ring_change.has_value() || now->ring_change->switched) co_return;
  const std::vector<ring::NodeId> receivers = ring::Receivers(*now->State());
  const std::pair step(now->ring_change->plan, now->ring_change->received.size());
  if (stall_.step != step) stall_ = {.step = step};
  NodeSet stalled;
  bool has_advanced = false;
  for (const Part& part : Parts()) {
    if (part.done || std::ranges::count(receivers, part.node) == 0) continue;
    if (!part.progress.waits_for.empty()) stalled.insert(part.node);
    const int64_t left =
        part.progress.bytes_expected == 0
            ? INT64_MAX
            : static_cast<int64_t>(part.progress.bytes_expected - part.progress.bytes);
    const auto [least, is_new] = stall_.least_left.try_emplace(part.node, left);
    has_advanced |= is_new || left < least->second;
    least->second = std::min(least->second, left);
  }
  if (has_advanced || stalled.empty()) stall_.since = deps_.clock.Now();
  if (deps_.clock.Now() - stall_.since < kStalledAfter ||
      options_.faults.Has("stalled_change_holds"))
    co_return;
  const NodeSet down = OutagesOf(*now).down;
  const auto is_on_its_way_out = [&](const ring::NodeId& id) {
    return IsOnItsWayOut(*now, id) && !deps_.gossiper.IsReachable(id);
  };
  if (std::ranges::none_of(down, is_on_its_way_out)) co_return;
  std::optional<GiveWay> way = ChooseWayToGive(*now, stalled, down);
  if (!way.has_value()) co_return;
  maintenance_after_ = deps_.clock.Now() + kStalledAfter;
  // After an error, the next round decides again.
  if ((co_await deps_.cluster.log().Propose(*std::move(way), deps_.clock.Now() + kProposal)).ok())
    deps_.log.Warning("ring", base::StrCat(now->ring_change->what,
                                           ": has stalled, and gives way to the removal or "
                                           "replacement of a dead node"));
}

// The heartbeats of a node that only this one cannot reach still come through the others. A removal that is cancelled gives the node
// its whole time again, and so does the end of a lease for its stop.
void RingMover::NoteWhoIsDead(const Metadata& now) {
  const base::MonotonicTime time = deps_.clock.Now();
  const absl::Duration passed = time - std::exchange(deaths_noted_at_, time);
  const NodeSet down = OutagesOf(now).down;
  const bool is_alone = down.size() <= 1 || options_.faults.Has("many_dead_removed");
  if (!is_alone) several_down_at_ = time;
  const std::map<ring::NodeId, Death> before = std::exchange(deaths_, {});
  for (const ring::NodeId& id : down) {
    if (deps_.gossiper.IsReachable(id) || IsOnItsWayOut(now, id)) continue;
    if (now.stop_lease.nodes.contains(id)) continue;
    Death& death = deaths_[id];
    if (const gossip::EndpointState* state = deps_.gossiper.state().Find(id))
      death.last_heartbeat = {state->generation, state->heartbeat};
    const auto known = before.find(id);
    if (known != before.end() && known->second.last_heartbeat == death.last_heartbeat)
      death.lasted =
          known->second.lasted + (is_alone ? std::min(passed, kRoundMax) : absl::ZeroDuration());
  }
}

absl::Duration RingMover::TimeUntilRemoval(const Death& death) const {
  const absl::Duration after = options_.remove_dead_after;
  return std::max({after - death.lasted,
                   several_down_at_ + std::min(after, kOthersUpFor) - deps_.clock.Now(),
                   absl::ZeroDuration()});
}

base::Task<std::string> RingMover::ObstacleToRemoving(Metadata::Ptr now, ring::NodeId node) const {
  const NodeSet down =
      options_.faults.Has("many_dead_removed") ? NodeSet{node} : OutagesOf(*now).down;
  if (const auto& change = now->ring_change;
      change.has_value() && change->evens_out && change->replication_before.empty())
    now = Apply(*now, now->epoch + 1, GiveWay{.plan = change->plan}).next;
  std::string obstacle = ObstacleToRemoval(*now, node, down, options_.system_schema);
  if (!obstacle.empty()) co_return obstacle;
  for (const auto& [id, member] : now->members) {
    if (id != node && RepairNotice::Of(deps_.gossiper.state().Find(id)).restoring)
      co_return NameOf(member.node) + " is restoring data that it has lost";
  }
  const absl::Status room = co_await CheckRoom(now, RemoveUnattended{now->members_epoch, node});
  co_return std::string(room.message());
}

base::Task<std::vector<RingMover::Removal>> RingMover::UnattendedRemovals() const {
  std::vector<Removal> removals;
  if (options_.remove_dead_after.get() == absl::ZeroDuration()) co_return removals;
  const Metadata::Ptr now = deps_.cluster.log().metadata();
  for (const auto& [id, death] : deaths_)
    if (now->members.contains(id)) removals.push_back({id, TimeUntilRemoval(death)});
  for (Removal& removal : removals)
    removal.obstacle = co_await ObstacleToRemoving(now, removal.node);
  co_return removals;
}

base::Task<void> RingMover::RemoveWhoStaysDead(Metadata::Ptr now) {
  const int confirmations = std::exchange(removal_confirmations_, 0) + 1;
  const auto due = std::ranges::find_if(deaths_, [this](const auto& entry) {
    return TimeUntilRemoval(entry.second) == absl::ZeroDuration();
  });
  if (options_.remove_dead_after.get() == absl::ZeroDuration() || due == deaths_.end() ||
      deps_.clock.Now() < removal_after_)
    co_return;
  if (confirmations < kRemovalConfirmations) {
    removal_confirmations_ = confirmations;
    co_return;
  }
  const ring::NodeId node = due->first;
  const std::string name = NameOf(now->members.at(node).node);
  const std::string obstacle = co_await ObstacleToRemoving(now, node);
  if (std::exchange(logged_obstacle_, obstacle) != obstacle && !obstacle.empty())
    deps_.log.Warning("ring", base::StrCat(name, " is dead, but is not removed: ", obstacle));
  if (!obstacle.empty() || deps_.gossiper.IsReachable(node)) {
    removal_after_ = deps_.clock.Now() + kRemovalRetry;
    co_return;
  }
  const bool removes = !now->ring_change.has_value();
  Change change = RemoveUnattended{now->members_epoch, node};
  if (!removes) change = GiveWay{.plan = now->ring_change->plan};
  // After an error, a later round decides again.
  const auto begun =
      co_await deps_.cluster.log().Propose(std::move(change), deps_.clock.Now() + kProposal);
  if (begun.ok() && removes)
    deps_.log.Warning("ring", base::StrCat(name, " has been dead for ",
                                           absl::FormatDuration(options_.remove_dead_after),
                                           " (remove_dead_after), and is removed"));
}

}  // namespace tholos::cluster
