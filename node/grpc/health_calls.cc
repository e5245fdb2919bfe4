#include "node/grpc/health_calls.h"

#include <algorithm>
#include <set>

#include "base/errors.h"
#include "base/status_macros.h"
#include "cluster/ring_plan.h"
#include "node/health/health.h"
#include "node/health/stop_check.h"
#include "node/metadata_queries.h"
#include "ring/features.h"

namespace tholos::node {
namespace {

absl::StatusOr<std::set<ring::NodeId>> NodesToStop(ClusterMember& node,
                                                   const v1::GetStopCheckRequest& request) {
  const cluster::Metadata& now = *node.metadata().metadata();
  std::set<ring::NodeId> nodes;
  if (!request.rack().empty() || !request.datacenter().empty()) {
    std::set<std::string> datacenters;
    for (const auto& [id, member] : now.members) {
      if ((!request.rack().empty() && member.node.rack != request.rack()) ||
          (!request.datacenter().empty() && member.node.datacenter != request.datacenter()))
        continue;
      nodes.insert(id);
      datacenters.insert(member.node.datacenter);
    }
    if (nodes.empty())
      return absl::NotFoundError(base::StrCat(
          "there is no node", request.rack().empty() ? "" : " in rack ", request.rack(),
          request.datacenter().empty() ? "" : " in datacenter ", request.datacenter()));
    if (datacenters.size() > 1)
      return base::InvalidRequest(
          base::StrCat("several datacenters have a rack ", request.rack(), ": name one of them"));
  }
  for (const std::string& name : request.nodes()) {
    THOLOS_ASSIGN_OR_RETURN(const ring::NodeId id, cluster::FindMember(now, name));
    nodes.insert(id);
  }
  if (nodes.empty()) nodes.insert(node.id());
  return nodes;
}

absl::StatusOr<std::set<coordinator::ConsistencyLevel>> LevelsToCheck(
    const v1::GetStopCheckRequest& request) {
  using enum coordinator::ConsistencyLevel;
  if (request.levels().empty()) return std::set{kOne, kQuorum, kLocalOne, kLocalQuorum};
  std::set<coordinator::ConsistencyLevel> levels;
  for (const std::string& name : request.levels()) {
    THOLOS_ASSIGN_OR_RETURN(const auto level, coordinator::ConsistencyFromName(name));
    levels.insert(coordinator::IsSerial(level) ? coordinator::QuorumLevelOf(level) : level);
  }
  return levels;
}

bool IsPlanned(const Health& health, const ring::NodeId& id) {
  const auto& planned = health.context.node.metadata().metadata()->stop_lease.planned;
  return planned.contains(id) && planned.at(id) >= health.context.GenerationOf(id);
}

}  // namespace

base::Task<void> FillReadiness(Health& health, v1::GetStatusResponse& response) {
  const auto reports = co_await health.readiness.Survey();
  for (v1::NodeStatus& status : *response.mutable_nodes()) {
    const auto found = std::ranges::find(reports, status.host_id(),
                                         [](const auto& each) { return each.first.ToString(); });
    ReadinessVerdict verdict{ReadinessVerdict::kNotReady, "it does not respond"};
    if (found != reports.end() && found->second.ok()) verdict = found->second->verdict;
    status.set_readiness(static_cast<v1::NodeStatus::Readiness>(verdict.state));
    status.set_not_ready_because(verdict.reason);
  }
}

base::Task<absl::Status> FillStopCheck(Health& health, const v1::GetStopCheckRequest& request,
                                       v1::StopCheck& response) {
  ClusterMember& node = health.context.node;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto stopping, NodesToStop(node, request));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto levels, LevelsToCheck(request));
  const std::set<std::string> ignored(request.ignored_keyspaces().begin(),
                                      request.ignored_keyspaces().end());
  for (const std::string& keyspace : ignored) {
    if (node.cluster()->schema().FindKeyspace(keyspace) == nullptr)
      co_return absl::NotFoundError("there is no keyspace " + keyspace);
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const StopCheck check, co_await CheckStop(health, stopping, levels));
  std::vector<PeerView> peers = node.Peers();
  std::ranges::sort(peers, {}, [](const PeerView& peer) { return peer.info.internode.ToString(); });
  for (const PeerView& peer : peers) {
    if (stopping.contains(peer.info.id)) response.add_nodes(peer.info.internode.ToString());
    if (node.metadata().metadata()->stop_lease.nodes.contains(peer.info.id))
      response.add_reserved(peer.info.internode.ToString());
    if (const auto why = check.cannot_start.find(peer.info.id); why != check.cannot_start.end()) {
      v1::StopCheck::Unavailable* failing = response.add_cannot_start();
      failing->set_address(peer.info.internode.ToString());
      failing->set_reason(why->second);
    }
    if (!check.unavailable.contains(peer.info.id)) continue;
    v1::StopCheck::Unavailable* unavailable = response.add_unavailable();
    unavailable->set_address(peer.info.internode.ToString());
    unavailable->set_reason(check.unavailable.at(peer.info.id));
  }
  for (const StopCheck::Loss& loss : check.losses) {
    if (ignored.contains(loss.keyspace)) continue;
    v1::StopCheck::Loss* message = response.add_losses();
    message->set_keyspace(loss.keyspace);
    message->set_level(std::string(coordinator::ConsistencyName(loss.level)));
    message->set_datacenter(loss.datacenter);
  }
  response.set_voters(static_cast<uint32_t>(check.voters));
  response.set_voters_left(static_cast<uint32_t>(check.voters_left));
  response.set_loses_majority(check.loses_majority);
  response.set_can_stop(response.losses().empty() && !check.loses_majority &&
                        check.cannot_start.empty());
  co_return absl::OkStatus();
}

base::Task<absl::Status> RunReserveStop(Health& health, const v1::ReserveStopRequest& request,
                                        v1::StopCheck& response) {
  constexpr uint32_t kLeaseSecondsMax = 7 * 24 * 3600;
  if (request.seconds() == 0 || request.seconds() > kLeaseSecondsMax)
    co_return base::InvalidRequest(
        base::StrCat("a stop is reserved for 1 to ", kLeaseSecondsMax, " seconds"));
  ClusterMember& node = health.context.node;
  const cluster::Metadata::Ptr before = node.metadata().metadata();
  if (!feature::kStopLease.IsOnAt(before->FormatLevel()))
    co_return absl::FailedPreconditionError(
        "a stop can be reserved only once the upgrade from 0.6 is final (`tholos upgrade`). Until "
        "then, restart one node at a time by hand, after `tholos can-stop --wait`");
  cluster::StopLease lease{.epoch = before->stop_lease.epoch,
                           .seconds = request.seconds(),
                           .restarts = request.restart()};
  // What an earlier restart has not reached stays planned.
  for (const auto& [id, member] : before->members) {
    if (IsPlanned(health, id)) lease.planned[id] = before->stop_lease.planned.at(id);
    if (request.restart() && request.planned().contains(id.ToString()))
      lease.planned[id] = request.planned().at(id.ToString());
  }
  bool has_restarted = false;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto stopping, NodesToStop(node, request.check()));
  for (const ring::NodeId& id : stopping) {
    const int64_t generation = lease.nodes[id] = health.context.GenerationOf(id);
    has_restarted |=
        request.restart() && lease.planned.contains(id) && lease.planned.at(id) != generation;
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await FillStopCheck(health, request.check(), response));
  const bool may_stop =
      response.can_stop() ||
      (request.allow_outage() && response.unavailable().empty() && response.cannot_start().empty());
  if (!may_stop || has_restarted || !before->stop_lease.nodes.empty()) co_return absl::OkStatus();
  for (const ring::NodeId& id : stopping) {
    if (request.restart()) THOLOS_CO_RETURN_IF_ERROR(co_await health.leases.CheckRestart(id));
  }
  const absl::Status taken = co_await health.leases.Take(std::move(lease));
  response.set_granted(taken.ok());
  co_return absl::IsAborted(taken) ? absl::OkStatus() : taken;
}

void FillRestartState(const Health& health, const ring::NodeId& id, v1::NodeStatus& status) {
  const cluster::StopLease& lease = health.context.node.metadata().metadata()->stop_lease;
  status.set_generation(health.context.GenerationOf(id));
  status.set_stop_reserved(lease.nodes.contains(id));
  status.set_restart_planned(IsPlanned(health, id));
}

base::Task<absl::Status> FillUpgrade(Health& health, v1::Upgrade& response) {
  const auto reports = co_await health.hold.Everywhere(FormatHold::Action::kReport);
  const cluster::Metadata& now = *health.context.node.metadata().metadata();
  response.set_level(now.FormatLevel());
  for (const auto& [id, member] : now.members) {
    v1::Upgrade::Node* message = response.add_nodes();
    message->set_address(member.node.internode.ToString());
    message->set_release(member.release);
    const auto report = reports.contains(id) ? reports.at(id) : absl::StatusOr<FormatReport>();
    message->set_responded(report.ok());
    message->set_known_level(report.ok() ? report->known_level : member.format_level);
    message->set_holds(report.ok() && report->holds);
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> RunHoldUpgrade(Health& health, v1::Upgrade& response) {
  THOLOS_CO_RETURN_IF_ERROR(co_await health.hold.Hold());
  co_return co_await FillUpgrade(health, response);
}

base::Task<absl::Status> RunFinalizeUpgrade(Health& health, v1::Upgrade& response) {
  THOLOS_CO_RETURN_IF_ERROR(co_await health.hold.Finalize());
  co_return co_await FillUpgrade(health, response);
}

}  // namespace tholos::node
