#include "node/health/start_check.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "cluster/local_node.h"
#include "cluster/metadata_log.h"
#include "node/encryption.h"
#include "node/node_options.h"
#include "node/role_upkeep.h"
#include "rpc/verbs/health.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kStartInputsPeriod = absl::Seconds(5);
constexpr absl::Duration kStartCheckPatience = absl::Seconds(5);
constexpr absl::Duration kStartCheckRetry = absl::Minutes(1);

}  // namespace

StartCheck::StartCheck(const HealthContext& context) : context_(context) {
  context.deps.transport.Handle(rpc::kStartCheckVerb, [this](const rpc::Incoming&) {
    return base::RunOn(context_.deps.executor.shard(0), Respond());
  });
}

void StartCheck::Start(base::JobRunner& jobs) {
  jobs_ = &jobs;
  if (context_.options.rehearse_start != nullptr)
    jobs.Start({.name = "node.next_start", .period = kStartInputsPeriod, .trigger = &wanted_},
               &StartCheck::Step, this);
}

// The verdict is a finding of the doctor, so the job itself does not fail.
base::Task<absl::Status> StartCheck::Step() {
  const uint64_t requested = requested_;
  const uint64_t inputs = co_await context_.options.hash_start_inputs();
  const bool has_changed = std::exchange(inputs_, inputs) != inputs;
  if (!has_changed && requested == answered_ && context_.deps.clock.Now() < due_)
    co_return absl::OkStatus();
  const StartVerdict before = verdict_;
  const absl::Status status = co_await Check();
  verdict_.failure = std::string(status.message());
  if (!status.ok()) due_ = context_.deps.clock.Now() + kStartCheckRetry;
  base::Log& log = context_.deps.log;
  if (verdict_.failure != before.failure && !status.ok())
    log.Warning("node", "the node would fail its next start: " + verdict_.failure);
  if (verdict_.failure != before.failure && status.ok())
    log.Info("node", "the node could start again");
  if (before.warning.empty() && !verdict_.warning.empty()) log.Warning("node", verdict_.warning);
  answered_ = requested;
  checked_.Pulse();
  co_return absl::OkStatus();
}

base::Task<absl::Status> StartCheck::Check() {
  verdict_.warning.clear();
  THOLOS_CO_ASSIGN_OR_RETURN(const NextStart next, co_await context_.options.rehearse_start());
  verdict_.warning = next.warning;
  due_ = context_.deps.clock.Now() + next.check_again_in;
  ClusterMember& node = context_.node;
  if (next.access.has_value())
    THOLOS_CO_RETURN_IF_ERROR(
        cluster::CheckAccess(*node.metadata().metadata(), node.id(), *next.access));
  if (next.permissions_by_default)
    THOLOS_CO_RETURN_IF_ERROR(CheckDefaultPermissions(node, context_.roles()));
  if (!next.cluster_name.empty())
    THOLOS_CO_RETURN_IF_ERROR(
        co_await cluster::CheckPlaceOfStart(context_.deps.fs, context_.options.data_directory,
                                            {next.cluster_name, next.datacenter, next.rack}));
  if (context_.options.faults.Has("next_start_keys_unchecked")) co_return absl::OkStatus();
  co_return co_await context_.encryption.CheckNextStart(next.master_keys);
}

base::Task<StartVerdict> StartCheck::Fresh() {
  const ring::NodeId& self = context_.node.id();
  if (jobs_ == nullptr || context_.options.rehearse_start == nullptr)
    co_return StartVerdict{self, "", ""};
  const base::Gate::Holder holder = jobs_->scope().Enter();
  if (!holder) co_return StartVerdict{self, "", ""};  // It is stopping already.
  const uint64_t request = ++requested_;
  const base::Deadline deadline = context_.deps.clock.Now() + kStartCheckPatience;
  wanted_.Set();
  while (answered_ < request && co_await checked_.WaitUntil(deadline)) {
  }
  StartVerdict verdict = verdict_;
  verdict.id = self;
  if (answered_ < request && verdict.failure.empty())
    verdict.failure = "its settings, its key file or its key server do not respond";
  co_return verdict;
}

base::Task<absl::StatusOr<std::string>> StartCheck::Respond() {
  co_return backup::EncodeRecord(co_await Fresh());
}

base::Task<ResponsesByNode<StartVerdict>> StartCheck::Ask(std::vector<ring::NodeId> nodes) {
  std::vector<ring::NodeInfo> peers = context_.ReachablePeers();
  std::erase_if(peers,
                [&nodes](const auto& peer) { return std::ranges::count(nodes, peer.id) == 0; });
  auto verdicts = co_await AskPeers<StartVerdict>(context_.deps, std::move(peers),
                                                  {.verb = rpc::kStartCheckVerb, .body = ""},
                                                  kStartCheckPatience + absl::Seconds(1));
  if (std::ranges::count(nodes, context_.node.id()) > 0)
    verdicts[context_.node.id()] = co_await Fresh();
  co_return verdicts;
}

}  // namespace tholos::node
