#include "node/health/trial_write.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "replica/own_table.h"
#include "rpc/verbs/health.h"
#include "storage/upkeep.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kTrialPatience = absl::Seconds(2);
constexpr absl::Duration kTrialFlushPatience = absl::Seconds(10);

}  // namespace

TrialWrite::TrialWrite(const HealthContext& context) : context_(context) {
  context.deps.transport.Handle(rpc::kTrialWriteVerb, [this](const rpc::Incoming&) {
    return base::RunOn(context_.deps.executor.shard(0), Respond());
  });
}

base::Task<absl::Status> TrialWrite::Run() {
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.engine.upkeep().CheckWritable());
  const base::Executor& executor = context_.deps.executor;
  replica::OwnTable table(context_.engine, coordinator::ClockTable());
  std::vector<bool> has_key(executor.shard_count());
  std::vector<base::Task<absl::Status>> writes;
  for (int i = 0; writes.size() < has_key.size(); ++i) {
    std::string key = base::StrCat("trial ", i);
    const auto shard = executor.sharding().ShardOf(data::DecoratedKey::Of(key).token);
    if (has_key[shard]) continue;
    has_key[shard] = true;
    writes.push_back(table.Put({std::move(key), data::EncodeBigint(0), /*timestamp=*/1},
                               context_.deps.clock.Now() + kTrialFlushPatience));
  }
  for (const absl::Status& written : co_await base::WhenAll(std::move(writes)))
    THOLOS_CO_RETURN_IF_ERROR(written);
  co_return absl::OkStatus();
}

base::Task<void> TrialWrite::RunShared() {
  outcome_ = co_await Run();
  is_running_ = false;
  ended_.Pulse();
}

base::Task<TrialVerdict> TrialWrite::Verdict() {
  const ring::NodeId& self = context_.node.id();
  if (jobs_ == nullptr || jobs_->stopping())
    co_return TrialVerdict{self, "it is starting or stopping"};
  if (!std::exchange(is_running_, true)) jobs_->scope().Spawn(RunShared());
  if (!co_await ended_.WaitUntil(context_.deps.clock.Now() + kTrialPatience))
    co_return TrialVerdict{self, "it took more than " + absl::FormatDuration(kTrialPatience)};
  co_return TrialVerdict{self, std::string(outcome_.message())};
}

base::Task<absl::StatusOr<std::string>> TrialWrite::Respond() {
  co_return backup::EncodeRecord(co_await Verdict());
}

base::Task<ResponsesByNode<TrialVerdict>> TrialWrite::Ask(std::vector<ring::NodeId> nodes) {
  std::vector<ring::NodeInfo> peers = context_.ReachablePeers();
  std::erase_if(peers,
                [&nodes](const auto& peer) { return std::ranges::count(nodes, peer.id) == 0; });
  auto verdicts = co_await AskPeers<TrialVerdict>(context_.deps, std::move(peers),
                                                  {.verb = rpc::kTrialWriteVerb, .body = ""},
                                                  kTrialPatience + absl::Seconds(1));
  if (std::ranges::count(nodes, context_.node.id()) > 0)
    verdicts[context_.node.id()] = co_await Verdict();
  co_return verdicts;
}

}  // namespace tholos::node
