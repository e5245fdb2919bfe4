#include "node/health/stop_check.h"

#include <algorithm>

#include "base/status_macros.h"
#include "cluster/disk_notice.h"
#include "cluster/metadata_log.h"
#include "coordinator/replica_plan.h"
#include "coordinator/system_schema.h"
#include "node/health/health.h"
#include "node/node_options.h"

namespace tholos::node {
namespace {

using coordinator::ConsistencyLevel;
using ReadinessReports = ResponsesByNode<ReadinessReport>;

// It is empty for a node that the others can rely on.
std::string WhyUnavailable(ClusterMember& node, const PeerView& peer,
                           const ReadinessReports& reports) {
  const auto own = reports.find(peer.info.id);
  if (!peer.health.can_write() || peer.health.troubles.flushes_fail) return peer.health.Describe();
  if (node.metadata().metadata()->stop_lease.nodes.contains(peer.info.id))
    return "its own stop is reserved";
  if (own == reports.end()) return "it is down";
  const auto& report = own->second;
  if (!report.ok()) return "it does not respond";
  if (const auto disk = cluster::DiskNotice::Of(node.gossip(), peer.info.id);
      disk.has_value() && disk->full)
    return "its disk is full";
  const auto is_unstreamed = [&peer](const auto& each) {
    return each.first == peer.info.id && !coordinator::IsBuiltInKeyspace(each.second);
  };
  if (std::ranges::any_of(node.metadata().metadata()->unstreamed, is_unstreamed))
    return "it has not fetched the ranges that it got while it was away";
  // A node that joins takes writes before it takes clients.
  if (peer.info.status == ring::NodeStatus::kJoining) return "";
  return report->verdict.reason;
}

struct StopScenario {
  ring::ClusterState::Ptr state;
  std::set<ring::NodeId> stopping;  // without those that are down already
  gossip::LivenessView::Set all;
  gossip::LivenessView::Set left;

  absl::StatusOr<coordinator::ReplicaPlan> Plan(const ring::ReplicationStrategy& strategy,
                                                const ring::TokenReplicas& replicas,
                                                ConsistencyLevel level,
                                                ring::DatacenterId datacenter,
                                                const gossip::LivenessView::Set& alive) const {
    return coordinator::PlanWrite(
        {level, strategy, replicas, state->datacenters(), alive, {}, datacenter});
  }

  // A level that the replicas cannot meet even if all are up is nobody's fault.
  bool Breaks(const ring::ReplicationStrategy& strategy, const ring::TokenReplicas& replicas,
              ConsistencyLevel level, ring::DatacenterId datacenter) const {
    if (Plan(strategy, replicas, level, datacenter, left).ok()) return false;
    const auto usual = Plan(strategy, replicas, level, datacenter, all);
    return usual.ok() && std::ranges::any_of(usual->targets, [this](const auto& target) {
             return target.counts() && stopping.contains(target.node);
           });
  }
};

// The coordinator's own planner judges each range, so a ring change is accounted for.
base::Task<absl::StatusOr<std::vector<StopCheck::Loss>>> LossesOf(
    const StopScenario& scenario, std::string keyspace, std::set<ConsistencyLevel> levels) {
  const ring::ClusterState& state = *scenario.state;
  THOLOS_CO_ASSIGN_OR_RETURN(const ring::ReplicationStrategy* strategy, state.StrategyOf(keyspace));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto ranges, state.Ranges(keyspace));
  std::vector<StopCheck::Loss> losses;
  for (const ConsistencyLevel level : levels) {
    const bool is_local =
        level == ConsistencyLevel::kLocalOne || level == ConsistencyLevel::kLocalQuorum;
    for (size_t datacenter = 0; datacenter < (is_local ? state.datacenters().size() : 1);
         ++datacenter) {
      co_await base::YieldIfDue();
      // With SimpleStrategy, nobody can rely on a local level that some range never meets.
      if (is_local && strategy->by_datacenter.empty() && state.datacenters().size() > 1 &&
          !std::ranges::all_of(ranges, [&](const ring::RangeReplicas& range) {
            const auto replicas = state.FindTokenReplicas(keyspace, range.range.end);
            return replicas.ok() &&
                   scenario
                       .Plan(*strategy, **replicas, level,
                             static_cast<ring::DatacenterId>(datacenter), scenario.all)
                       .ok();
          }))
        continue;
      for (const ring::RangeReplicas& range : ranges) {
        THOLOS_CO_ASSIGN_OR_RETURN(const auto* replicas,
                                   state.FindTokenReplicas(keyspace, range.range.end));
        if (!scenario.Breaks(*strategy, *replicas, level,
                             static_cast<ring::DatacenterId>(datacenter)))
          continue;
        losses.push_back({keyspace, level, is_local ? state.datacenters()[datacenter] : ""});
        break;
      }
    }
  }
  co_return losses;
}

// A replica is of use only if every coordinator that stays can reach it.
void AddUnreached(const StopScenario& scenario, const ReadinessReports& reports, StopCheck* check) {
  for (const auto& [id, report] : reports) {
    if (!report.ok() || !scenario.left.contains(id) || !report->verdict.reason.empty()) continue;
    for (const ring::NodeId& other : scenario.left) {
      if (!report->Uses(other))
        check->unavailable.try_emplace(
            other, base::StrCat("node ", scenario.state->Find(id)->internode.ToString(),
                                " does not reach it"));
    }
  }
}

// A node that has not responded to the survey is down or hangs, and has nothing to lose by a stop.
base::Task<void> AddFailingStarts(Health& health, const std::set<ring::NodeId>& stopping,
                                  const ReadinessReports& reports, StopCheck* check) {
  std::vector<ring::NodeId> running;
  for (const auto& [id, report] : reports)
    if (report.ok() && stopping.contains(id)) running.push_back(id);
  for (const auto& [id, verdict] : co_await health.next_start.Ask(std::move(running))) {
    if (verdict.ok() && !verdict->failure.empty()) check->cannot_start[id] = verdict->failure;
    if (!verdict.ok() && !absl::IsUnimplemented(verdict.status()))
      check->cannot_start[id] = base::StrCat("that is not known: ", verdict.status().message());
  }
}

// A node of release 0.6 has no trial.
base::Task<void> AddFailingTrials(Health& health, const StopScenario& scenario, StopCheck* check) {
  if (health.context.options.faults.Has("outcomes_ignored")) co_return;
  for (const auto& [id, verdict] :
       co_await health.trial.Ask({scenario.left.begin(), scenario.left.end()})) {
    const std::string failure =
        verdict.ok() ? verdict->failure : std::string(verdict.status().message());
    if (!failure.empty() && !absl::IsUnimplemented(verdict.status()))
      check->unavailable.try_emplace(id, "a trial write failed: " + failure);
  }
}

}  // namespace

base::Task<absl::StatusOr<StopCheck>> CheckStop(Health& health, std::set<ring::NodeId> stopping,
                                                std::set<ConsistencyLevel> levels) {
  ClusterMember& node = health.context.node;
  if (node.life() != ClusterMember::Life::kServing)
    co_return absl::FailedPreconditionError(
        "this node is drained, so it may be stopped. About other nodes, ask another one");
  if (node.liveness().has_withdrawn() && stopping != std::set{node.id()})
    co_return absl::UnavailableError(
        "this node has withdrawn, and may not know the present ring: ask another one");
  const ReadinessReports reports = co_await health.readiness.Survey();
  StopCheck check;
  co_await AddFailingStarts(health, stopping, reports, &check);
  StopScenario scenario{node.cluster()};
  // A node that hears only a minority cannot know who is down.
  const bool hears_majority =
      2 * std::ranges::count_if(reports, [](const auto& each) { return each.second.ok(); }) >
      std::ssize(scenario.state->nodes());
  for (const PeerView& peer : node.Peers()) {
    const ring::NodeId& id = peer.info.id;
    scenario.all.insert(id);
    if (stopping.contains(id)) {
      const bool is_used = peer.alive || peer.health.withdrawn || !hears_majority ||
                           std::ranges::any_of(reports, [&id](const auto& each) {
                             return each.second.ok() && each.second->Uses(id);
                           });
      if (is_used) scenario.stopping.insert(id);
      if (!peer.alive && !hears_majority)
        check.unavailable[id] =
            "it seems down, but too few nodes respond to be sure. If its process has ended, start "
            "it";
    } else if (std::string why = WhyUnavailable(node, peer, reports); !why.empty()) {
      check.unavailable[id] = std::move(why);
    } else {
      scenario.left.insert(id);
    }
  }
  AddUnreached(scenario, reports, &check);
  co_await AddFailingTrials(health, scenario, &check);
  for (const auto& [id, why] : check.unavailable) scenario.left.erase(id);

  const std::vector<ring::NodeId> voters = node.metadata().log().voters();
  check.voters = voters.size();
  check.voters_left =
      std::ranges::count_if(voters, [&](const auto& id) { return scenario.left.contains(id); });
  check.loses_majority =
      2 * check.voters_left <= check.voters &&
      std::ranges::any_of(voters, [&](const auto& id) { return scenario.stopping.contains(id); });
  for (const data::KeyspaceSchema* keyspace : scenario.state->schema().keyspaces()) {
    if (coordinator::IsBuiltInKeyspace(keyspace->name)) continue;
    THOLOS_CO_ASSIGN_OR_RETURN(const auto losses,
                               co_await LossesOf(scenario, keyspace->name, levels));
    check.losses.insert(check.losses.end(), losses.begin(), losses.end());
  }
  co_return check;
}

}  // namespace tholos::node
