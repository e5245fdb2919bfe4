#include "node/health/stop_lease.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "cluster/follower.h"
#include "cluster/metadata_log.h"
#include "node/node_options.h"
#include "rpc/verbs/health.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kLeaseTick = absl::Milliseconds(250);
constexpr absl::Duration kLeaseProposalTime = absl::Seconds(5);
constexpr absl::Duration kLeaseNoticeTime = absl::Seconds(1);
// Drivers wait for up to two seconds before they use a node that has come back.
constexpr absl::Duration kDriversReturnTime = absl::Seconds(3);

struct RestartVerdict {
  ring::NodeId id;
  std::string obstacle;
  static auto Fields(auto& m) { return std::tie(m.id, m.obstacle); }
};

}  // namespace

StopLeases::StopLeases(const HealthContext& context) : context_(context) {
  context.deps.transport.Handle(rpc::kRestartCheckVerb, [this](const rpc::Incoming&) {
    return base::RunOn(context_.deps.executor.shard(0), Respond());
  });
}

std::string StopLeases::OwnObstacle() const {
  if (context_.options.restart_for_operator == nullptr) return "it is embedded in another program";
  return context_.options.restart_obstacle == nullptr ? "" : context_.options.restart_obstacle();
}

base::Task<absl::StatusOr<std::string>> StopLeases::Respond() const {
  co_return backup::EncodeRecord(RestartVerdict{context_.node.id(), OwnObstacle()});
}

base::Task<absl::Status> StopLeases::CheckRestart(ring::NodeId id) {
  const ring::ClusterState::Ptr state = context_.node.cluster();
  const ring::NodeInfo* const node = state->Find(id);
  if (node == nullptr) co_return absl::NotFoundError("the node has left the cluster");
  RestartVerdict verdict{id, OwnObstacle()};
  if (id != context_.node.id()) {
    const auto verdicts = co_await AskPeers<RestartVerdict>(
        context_.deps, std::vector(1, *node), {.verb = rpc::kRestartCheckVerb, .body = ""},
        kLeaseProposalTime);
    THOLOS_CO_ASSIGN_OR_RETURN(verdict, verdicts.at(id));
  }
  if (verdict.obstacle.empty()) co_return absl::OkStatus();
  co_return absl::FailedPreconditionError(base::StrCat(
      "node ", node->internode.ToString(), " cannot restart itself: ", verdict.obstacle));
}

const cluster::StopLease& StopLeases::present() const {
  return context_.node.metadata().metadata()->stop_lease;
}

void StopLeases::Start(base::JobRunner& jobs) {
  context_.node.metadata().Observe([this](const cluster::Metadata::Ptr& now) {
    if (now->stop_lease.epoch != seen_epoch_) changed_.Set();
  });
  jobs.Start({.name = "node.stop_lease", .at_once = true, .trigger = &changed_}, &StopLeases::Step,
             this);
}

base::Task<absl::Status> StopLeases::Replace(cluster::StopLease lease) {
  const base::Clock& clock = context_.deps.clock;
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t epoch, co_await context_.node.metadata().Propose(
                                                       cluster::SetStopLease{std::move(lease)},
                                                       clock.Now() + kLeaseProposalTime));
  // Whoever misses this hears of it by gossip.
  co_await context_.node.follower().TellAll(epoch, clock.Now() + kLeaseNoticeTime);
  co_return absl::OkStatus();
}

base::Task<absl::Status> StopLeases::Take(cluster::StopLease lease) {
  if (context_.options.faults.Has("stop_lease_shared")) {
    absl::Status taken = absl::AbortedError("");
    while (absl::IsAborted(taken)) {
      lease.epoch = present().epoch;
      taken = co_await Replace(lease);
    }
    co_return taken;
  }
  co_return co_await Replace(std::move(lease));
}

base::Task<absl::Status> StopLeases::Release() {
  if (present().nodes.empty()) co_return absl::OkStatus();
  co_return co_await Replace({.epoch = present().epoch, .planned = present().planned});
}

bool StopLeases::HasReturned(const ring::NodeId& id, int64_t generation) const {
  const ring::ClusterState::Ptr state = context_.node.cluster();
  const ring::NodeInfo* const node = state->Find(id);
  return node == nullptr ||
         (context_.GenerationOf(id) > generation && context_.node.liveness().IsAlive(id) &&
          (node->serving || context_.options.takes_drivers == nullptr));
}

base::Task<absl::Status> StopLeases::RestartIfAsked(cluster::StopLease lease) {
  const ring::NodeId& self = context_.node.id();
  if (!lease.restarts || restarts_ || !lease.nodes.contains(self) ||
      lease.nodes.at(self) != context_.GenerationOf(self))
    co_return absl::OkStatus();
  if (const std::string obstacle = OwnObstacle(); !obstacle.empty())
    co_return absl::FailedPreconditionError("this node cannot restart itself: " + obstacle);
  // A node that was cut off may be looking at a lease that has ended.
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.node.metadata().log().ReadBarrier(
      context_.deps.clock.Now() + kLeaseProposalTime));
  if (present().epoch != lease.epoch) co_return absl::OkStatus();
  restarts_ = true;
  context_.deps.log.Info("node", "an operator has asked for a restart, and it is this node's turn");
  context_.options.restart_for_operator();
  co_return absl::OkStatus();
}

base::Task<absl::Status> StopLeases::Step(base::Job& job) {
  const cluster::StopLease lease = present();
  const base::MonotonicTime now = context_.deps.clock.Now();
  if (std::exchange(seen_epoch_, lease.epoch) != lease.epoch) {
    seen_at_ = now;
    returned_at_.reset();
  }
  if (lease.nodes.empty()) co_return absl::OkStatus();
  job.RunAgainIn(kLeaseTick);
  const bool have_returned = std::ranges::all_of(
      lease.nodes, [this](const auto& node) { return HasReturned(node.first, node.second); });
  returned_at_ = have_returned ? std::optional(returned_at_.value_or(now)) : std::nullopt;
  const bool is_over = now - seen_at_ >= absl::Seconds(lease.seconds) ||
                       now - returned_at_.value_or(now) >= kDriversReturnTime;
  if (!is_over) co_return co_await RestartIfAsked(lease);
  if (!context_.node.metadata().log().is_leader()) co_return absl::OkStatus();
  const absl::Status released = co_await Release();
  co_return absl::IsAborted(released) ? absl::OkStatus() : released;
}

}  // namespace tholos::node
