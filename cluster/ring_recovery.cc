// Ring changes while nodes are down (ring_obstacles.h).
//
//   every node         reports what the change waits for and the command that ends the wait
//   the log's leader   brings the removal of a dead node into the change that waits for it: Preempt
//                      lets the change go on without a receiver that it does not need: Excuse
//                      rebuilds such a receiver when it is back, and adapts the system keyspaces
#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "cluster/proposal_time.h"
#include "cluster/ring_entries.h"
#include "cluster/ring_mover.h"
#include "cluster/system_replication.h"

namespace tholos::cluster {
namespace {

// A forced change waits this long for a receiver of user data, so that a restart does not cost a rebuild.
constexpr absl::Duration kExcusedAfter = absl::Seconds(30);
// Maintenance that an operator cancelled, or that a removal preempted, does not start again for this long.
constexpr absl::Duration kMaintenancePause = absl::Minutes(1);

constexpr char kNoMajority[] =
    "a majority of the metadata log's voters cannot be reached (`tholos metadata` lists them). "
    "Start them again; or, if they are lost for good, run `tholos metadata take-over "
    "--voters-are-lost` on the remaining node with the largest epoch";

std::string TextOf(const Metadata& now, const TurnWait& wait) {
  if (!wait.remedy.has_value()) return wait.reason;
  return base::StrCat(wait.reason, ", or run `", wait.remedy->Command(now), "`");
}

std::string TextOf(const Metadata& now, const WayOut& way) {
  std::vector<std::string> addresses;
  for (const ring::NodeId& id : way.awaited)
    addresses.push_back(now.members.at(id).node.internode.ToString());
  return base::StrCat(Those(std::move(addresses), "cannot be reached", "cannot be reached"), ". ",
                      way.Advice(now));
}

}  // namespace

Outages RingMover::OutagesOf(const Metadata& now) const {
  Outages outages;
  for (const auto& [id, member] : now.members) {
    if (deps_.gossiper.IsAlive(id)) continue;
    outages.down.insert(id);
    if (IsGivenUp(id)) outages.lasting.insert(id);
  }
  return outages;
}

// A diagnosis plans the change several times over, so it is kept until the epoch or the outages change.
const RingMover::Diagnosis& RingMover::Diagnose(const Metadata& now) const {
  NodeSet down = OutagesOf(now).down;
  if (diagnosis_.epoch == now.epoch && diagnosis_.down == down) return diagnosis_;
  diagnosis_ = {
      .epoch = now.epoch, .obstacles = FindObstacles(now, down), .turns = ExplainTurns(now, down)};
  if (!diagnosis_.obstacles.blockers.empty()) diagnosis_.way_out = FindWayOut(now, down);
  diagnosis_.down = std::move(down);
  return diagnosis_;
}

bool RingMover::LacksMajority(const Metadata& now) const {
  if (!now.ring_change.has_value() && now.turns.empty()) return false;
  const std::vector<ring::NodeId> voters = deps_.cluster.log().log().voters();
  const auto alive = std::ranges::count_if(
      voters, [this](const ring::NodeId& id) { return deps_.gossiper.IsAlive(id); });
  return 2 * static_cast<size_t>(alive) <= voters.size();
}

std::map<ring::NodeId, std::string> RingMover::Waits(const Metadata& now) const {
  const Diagnosis& diagnosis = Diagnose(now);
  std::map<ring::NodeId, std::string> waits;
  for (const auto& [id, wait] : diagnosis.turns) waits[id] = TextOf(now, wait);
  for (const auto& [id, misses_user_data] : diagnosis.obstacles.excusable)
    waits[id] = "it cannot be reached, and the change will go on without it";
  for (const ring::NodeId& id : RestoringNodes(now))
    waits[id] = "it is restoring data that it has lost; see `tholos repair status`";
  // A decommissioned node is needed to the end, even where other replicas stream in its place.
  for (const ring::NodeId& id : diagnosis.down) {
    if (now.members.at(id).node.status != ring::NodeStatus::kLeaving || now.RemovesAsDead(id))
      continue;
    waits[id] = TextOf(now, WayOut{{id}, {.verb = Remedy::Verb::kRemove, .nodes = {id}}});
  }
  if (diagnosis.way_out.has_value()) {
    for (const ring::NodeId& id : diagnosis.way_out->awaited)
      waits[id] = TextOf(now, *diagnosis.way_out);
  }
  if (LacksMajority(now)) waits[self()] = kNoMajority;
  return waits;
}

// Nodes that were down for a moment, or that this node has not heard of since its start, are not reported.
void RingMover::LogWaits(const Metadata& now) {
  const Outages outages = OutagesOf(now);
  if (outages.down != outages.lasting) return;
  const Diagnosis& diagnosis = Diagnose(now);
  std::vector<std::string> lines;
  if (LacksMajority(now)) lines.push_back(base::StrCat("the ring cannot change: ", kNoMajority));
  if (diagnosis.way_out.has_value() && now.ring_change.has_value()) {
    lines.push_back(
        base::StrCat(now.ring_change->what, ": waits: ", TextOf(now, *diagnosis.way_out)));
  }
  for (const auto& [id, wait] : diagnosis.turns) {
    if (!wait.remedy.has_value()) continue;
    lines.push_back(base::StrCat(NameOf(now.members.at(id).node), " waits: ", TextOf(now, wait)));
  }
  for (const std::string& line : lines)
    if (std::ranges::find(logged_waits_, line) == logged_waits_.end())
      deps_.log.Warning("ring", line);
  logged_waits_ = std::move(lines);
}

base::Task<void> RingMover::GoOnWithoutTheDead(Metadata::Ptr now) {
  if (options_.faults.Has("dead_nodes_awaited") || !now->ring_change.has_value()) co_return;
  const RingChange& change = *now->ring_change;
  const Diagnosis diagnosis = Diagnose(*now);
  std::optional<Preempt> preempt = PreemptionOf(*now, diagnosis.obstacles.blockers, diagnosis.down);
  if (preempt.has_value()) {
    const auto done =
        co_await deps_.cluster.log().Propose(*std::move(preempt), deps_.clock.Now() + kProposal);
    const Metadata::Ptr next = deps_.cluster.log().metadata();
    if (done.ok() && next->ring_change.has_value())
      deps_.log.Info("ring", base::StrCat(next->ring_change->what, ": starts again"));
    co_return;
  }
  // While the change waits anyway, a receiver has time to come back.
  if (!diagnosis.obstacles.blockers.empty()) co_return;
  for (const auto& [id, misses_user_data] : diagnosis.obstacles.excusable) {
    const auto since = away_since_.find(id);
    const bool long_enough =
        since != away_since_.end() && IsGivenUp(id) &&
        (!misses_user_data || deps_.clock.Now() - since->second.unreachable_since >= kExcusedAfter);
    const auto turn = now->turns.find(id);
    if (!long_enough && (turn == now->turns.end() || !turn->second.dead)) continue;
    const auto done = co_await deps_.cluster.log().Propose(Excuse{change.plan, id},
                                                           deps_.clock.Now() + kProposal);
    if (!done.ok()) co_return;
    deps_.log.Warning(
        "ring", base::StrCat(change.what, ": goes on without ", NameOf(now->members.at(id).node),
                             ", which cannot be reached. If it comes back, it "
                             "streams what it has missed"));
  }
}

// No operator has asked for these changes, so one begins only if it can end.
base::Task<void> RingMover::Maintain(Metadata::Ptr now) {
  if (deps_.clock.Now() < maintenance_after_) co_return;
  const NodeSet down = OutagesOf(*now).down;
  if (std::pair seen(now->epoch, down); std::exchange(maintained_, seen) == seen) co_return;
  std::vector<Change> candidates;
  for (const auto& [id, keyspace] : now->unstreamed) {
    if (down.contains(id)) continue;
    const auto keyspaces =
        std::ranges::count(now->unstreamed, id, [](const auto& of) { return of.first; });
    candidates.emplace_back(Rebuild{id, {.keyspace = keyspaces == 1 ? keyspace : ""}});
  }
  if (std::optional<ChangeSchema> adapted = SystemKeyspaceChange(*now))
    candidates.emplace_back(*std::move(adapted));
  for (Change& change : candidates) {
    const Applied trial = Apply(*now, now->epoch + 1, change);
    if (!trial.verdict.ok() || !FindObstacles(*trial.next, down).blockers.empty()) continue;
    maintained_ = {};
    const auto begun =
        co_await deps_.cluster.log().Propose(std::move(change), deps_.clock.Now() + kProposal);
    if (!begun.ok() || !trial.next->ring_change.has_value()) co_return;
    deps_.log.Info("ring", base::StrCat(trial.next->ring_change->what, ": begins"));
    maintenance_after_ = deps_.clock.Now() + kMaintenancePause;
    co_return;
  }
}

base::Task<void> RingMover::WatchForOutages() {
  NoteWhoIsAway();
  const Metadata::Ptr now = deps_.cluster.log().metadata();
  if (!now->members.contains(self())) co_return;
  LogWaits(*now);
  NoteWhoIsDead(*now);
  removals_due_.Set(options_.remove_dead_after.get() == absl::ZeroDuration() ? 0
                                                                             : std::ssize(deaths_));
  const bool is_at_rest = !now->ring_change.has_value() && now->turns.empty();
  waiting_nodes_.Set(is_at_rest ? 0 : std::ranges::count_if(Parts(), &Part::IsHeldUp));
  if (!deps_.cluster.log().log().is_leader()) {
    stall_ = {};
    removal_confirmations_ = 0;
    co_return;
  }
  co_await (now->ring_change.has_value() ? GoOnWithoutTheDead(now) : Maintain(now));
  if (deps_.cluster.log().metadata()->members_epoch != now->members_epoch) co_return;
  co_await GiveWayIfStalled(now);
  co_await RemoveWhoStaysDead(now);
}

}  // namespace tholos::cluster
