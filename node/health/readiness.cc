#include "node/health/readiness.h"

#include <algorithm>
#include <set>

#include "base/backoff.h"
#include "base/status_macros.h"
#include "gossip/gossiper.h"
#include "node/node_options.h"
#include "rpc/verbs/health.h"
#include "storage/disk/disk_budget.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kReadinessTimeout = absl::Seconds(2);
constexpr int kSecondsBetweenChecks = 5;
constexpr absl::Duration kListeningTime = absl::Minutes(1);  // DNS may be late.
constexpr int kDenialsMax = 3;
constexpr char kUnconfirmed[] = "the other nodes do not use this node yet";

struct ReadinessRequest {
  ring::NodeId id;
  int64_t generation = 0;
  std::vector<ring::NodeId>
      unreached;  // The peer probes them, so that it does not report a dead machine as alive for long.
  static auto Fields(auto& m) { return std::tie(m.id, m.generation, m.unreached); }
};

// Nodes that are still bootstrapping do not count: they have nothing that requests need.
bool HasData(const ring::NodeInfo* node) {
  return node != nullptr && node->status != ring::NodeStatus::kJoining;
}

}  // namespace

bool ReadinessReport::Uses(const ring::NodeId& node) const {
  return std::ranges::count(used, node) > 0;
}

Readiness::Readiness(const HealthContext& context) : context_(context) {
  context.deps.transport.Handle(rpc::kReadinessVerb, [this](rpc::Incoming request) {
    return base::RunOn(context_.deps.executor.shard(0), Respond(std::move(request.body)));
  });
}

Readiness::PeerCount Readiness::CountPeers() const {
  const ClusterMember& node = context_.node;
  const ring::ClusterState::Ptr state = node.cluster();
  PeerCount peers;
  for (const auto& [id, peer] : state->nodes()) {
    if (id == node.id() || !HasData(&peer)) continue;
    ++peers.all;
    peers.alive += node.liveness().IsAlive(id) ? 1 : 0;
  }
  return peers;
}

// One silent peer may be dead. If several are, this node is more likely to be cut off.
bool Readiness::IsIsolated(PeerCount peers) const {
  return peers.alive == 0 && peers.all > (has_listened_ ? 1 : 0);
}

bool Readiness::CanCoordinate() const {
  const PeerCount peers = CountPeers();
  const base::MutexLock lock(&mutex_);
  return !context_.node.liveness().has_withdrawn() && !IsIsolated(peers);
}

void Readiness::SetTrouble(std::string trouble) {
  const base::MutexLock lock(&mutex_);
  trouble_ = std::move(trouble);
}

ReadinessVerdict Readiness::verdict() const {
  using Verdict = ReadinessVerdict;
  const ClusterMember& node = context_.node;
  if (node.liveness().has_withdrawn())
    return {Verdict::kNotReady, "the node has withdrawn, because its disk could not store writes"};
  if (context_.options.takes_drivers != nullptr && !context_.options.takes_drivers())
    return {Verdict::kNotReady, "the drivers' port is shut"};
  // A node that only refuses new data still reads and coordinates.
  if (context_.disk.space().Room(storage::DiskUse::kFlush) <= 0)
    return {Verdict::kNotReady, "the disk is full: its reserve is used up"};
  const PeerCount peers = CountPeers();
  const int alive = peers.alive;
  const base::MutexLock lock(&mutex_);
  if (!trouble_.empty()) return {Verdict::kNotReady, trouble_};
  if (IsIsolated(peers)) return {Verdict::kIsolated, "no other node of the cluster responds"};
  if (alive > 0 && node.awaits_address())
    return {Verdict::kNotReady, "the other nodes do not use this node's new address yet"};
  if (alive > 0 && !objection_.empty() && !context_.options.faults.Has("ready_before_it_is_used"))
    return {Verdict::kNotReady, objection_};
  if (node.restoring()) return {Verdict::kRestoring, "the node is restoring data that it has lost"};
  return {};
}

ReadinessReport Readiness::OwnReport() const {
  ReadinessReport report{context_.node.id(), verdict()};
  for (const auto alive = context_.node.liveness().Snapshot(); const ring::NodeId& id : *alive) {
    if (!context_.gossiper.IsSilent(id)) report.used.push_back(id);
  }
  return report;
}

base::Task<absl::StatusOr<std::string>> Readiness::Respond(std::string request) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto asker, backup::DecodeRecord<ReadinessRequest>(
                                                   request, "the request for readiness"));
  if (!started_)
    co_return backup::EncodeRecord(
        ReadinessReport{context_.node.id(), {ReadinessVerdict::kNotReady, "starting"}});
  ReadinessReport report = OwnReport();
  for (const ring::NodeId& id : asker.unreached) context_.node.liveness().Suspect(id);
  // This node may not have noticed the asker's restart yet.
  const gossip::EndpointState* known = context_.node.gossip().Find(asker.id);
  if (known == nullptr || known->generation != asker.generation) std::erase(report.used, asker.id);
  co_return backup::EncodeRecord(report);
}

base::Task<ResponsesByNode<ReadinessReport>> Readiness::Ask(std::vector<ring::NodeInfo> peers) {
  ReadinessRequest request{context_.node.id(), context_.node.gossip().own().generation};
  const ring::ClusterState::Ptr state = context_.node.cluster();
  for (const auto& [id, peer] : state->nodes()) {
    if (!context_.gossiper.IsReachable(id) || context_.gossiper.IsSilent(id))
      request.unreached.push_back(id);
  }
  auto reports = co_await AskPeers<ReadinessReport>(
      context_.deps, std::move(peers),
      {.verb = rpc::kReadinessVerb, .body = backup::EncodeRecord(request)}, kReadinessTimeout);
  for (const auto& [id, report] : reports) {
    if (!report.ok()) context_.node.liveness().Suspect(id);
  }
  co_return reports;
}

base::Task<ResponsesByNode<ReadinessReport>> Readiness::Survey() {
  auto reports = co_await Ask(context_.ReachablePeers());
  reports[context_.node.id()] = OwnReport();
  co_return reports;
}

std::string Readiness::Objection(const ResponsesByNode<ReadinessReport>& reports) const {
  const ring::NodeId& self = context_.node.id();
  const ring::ClusterState::Ptr state = context_.node.cluster();
  const auto is_near = [&](const ring::NodeId& id) {
    return state->DatacenterOf(id) == state->DatacenterOf(self);
  };
  std::set<ring::NodeId> live;     // as the nodes of this datacenter find them
  std::set<ring::NodeId> settled;  // They use this node, or have no say.
  bool is_used = false;
  for (const auto& each : reports) {
    const ring::NodeId& id = each.first;
    const auto& report = each.second;
    if (report.ok() && is_near(id)) live.insert(report->used.begin(), report->used.end());
    const bool uses = report.ok() && report->Uses(self);
    const bool is_cut_off =
        report.ok() && std::ranges::none_of(report->used, [&](const auto& other) {
          return other != id && (is_near(id) || is_near(other));
        });
    is_used |= uses;
    if (uses || is_cut_off || context_.NoticeOf(id).withdrawn) settled.insert(id);
  }
  for (const ring::NodeId& id : live) {
    if (id != self && HasData(state->Find(id)) && !settled.contains(id))
      return base::StrCat("node ", state->Find(id)->internode.ToString(),
                          " does not use this node yet");
  }
  return is_used ? "" : kUnconfirmed;
}

base::Task<void> Readiness::SeekConfirmation(Progress& progress, base::Job& job) {
  std::string objection = kUnconfirmed;
  if (context_.node.cluster()->nodes().size() == 1) objection.clear();
  if (!objection.empty() && !context_.node.liveness().has_withdrawn()) {
    auto reports = co_await Survey();
    std::erase(reports[context_.node.id()]->used, context_.node.id());
    objection = Objection(reports);
  }
  progress.confirmed = objection.empty();
  if (!progress.confirmed)
    job.RunAgainIn(base::Backoff(absl::Milliseconds(100), absl::Seconds(1), ++progress.attempts));
  const base::MutexLock lock(&mutex_);
  has_listened_ |=
      progress.confirmed || context_.deps.clock.Now() - progress.began > kListeningTime;
  if (!stopped_) objection_ = std::move(objection);
}

base::Task<void> Readiness::CheckConfirmation(Progress& progress, base::Job& job) {
  const bool due = ++progress.seconds % kSecondsBetweenChecks == 0;
  if (const auto peers = due ? context_.ReachablePeers() : std::vector<ring::NodeInfo>();
      !peers.empty()) {
    const auto reports = co_await Ask(
        std::vector(1, peers[progress.seconds / kSecondsBetweenChecks % peers.size()]));
    if (const auto& report = reports.begin()->second; report.ok())
      progress.denials = report->Uses(context_.node.id()) ? 0 : progress.denials + 1;
  }
  if (progress.denials < kDenialsMax && !context_.node.liveness().has_withdrawn()) co_return;
  progress = {context_.deps.clock.Now()};
  job.RunAgainIn(absl::Milliseconds(100));
}

void Readiness::Start(base::JobRunner& jobs) {
  started_ = true;
  const auto step = [this](Progress& progress, base::Job& job) {
    return progress.confirmed ? CheckConfirmation(progress, job) : SeekConfirmation(progress, job);
  };
  jobs.Start({.name = "node.readiness", .period = absl::Seconds(1), .at_once = true}, step,
             Progress{context_.deps.clock.Now()});
}

void Readiness::Stop() {
  stopped_ = true;
  const base::MutexLock lock(&mutex_);
  objection_ = "stopping";
}

}  // namespace tholos::node
