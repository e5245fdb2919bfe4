#include "coordinator/hints/hint_replayer.h"

#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/hints/hint_targets.h"
#include "coordinator/hints/late_hint.h"
#include "coordinator/plan_again.h"
#include "data/codec.h"
#include "data/counter.h"
#include "data/schema/tombstone_gc.h"
#include "replica/expiry_faults.h"

namespace tholos::coordinator {
namespace {

// In flight to one node, of all shards: enough for one group commit there to serve many.
constexpr size_t kBatchHints = 64;
constexpr size_t kShardBatchHintsMin = 8;
constexpr size_t kBatchBytes = 256 << 10;
// This is for all shards, and several times what a fast link has in flight.
constexpr size_t kRemoteBatchBytes = 8 << 20;
constexpr absl::Duration kYieldStep = absl::Milliseconds(50);

}  // namespace

void HintReplayer::Start() {
  jobs_.Start({.name = "hints.targets", .period = deps_.store.options().replay_interval},
              &HintReplayer::VisitAll, this);
}

base::Task<void> HintReplayer::Stop() {
  stop_flag_ = true;
  co_await jobs_.Stop();
}

void HintReplayer::VisitAll() {
  for (const ring::NodeId& target : deps_.store.Targets()) {
    if (!visited_.insert(target).second) continue;
    jobs_.Start({.name = "hints.delivery",
                 .is_bulk = true,
                 .period = deps_.store.options().delivery_time_max,
                 .at_once = true,
                 .until_ok = true,
                 .owner = base::WorkOwner::Maintenance()},
                &HintReplayer::Visit, this, target);
  }
}

base::Task<absl::Status> HintReplayer::Visit(ring::NodeId target) {
  HintLog* log = deps_.store.LogOf(target);
  absl::Status status = co_await log->DropOld();
  if (!AwaitsLateNodes(target) && CanReplay(target)) status.Update(co_await Replay(log));
  if (status.ok()) visited_.erase(target);
  co_return base::Annotated("the hints for node " + target.ToString(), status);
}

bool HintReplayer::HasLeft(const ring::NodeId& target) const {
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  // A leaving node may have transferred hints for this node's own datacenter. They go to all replicas, too.
  const std::vector<ring::NodeId> nodes = NodesOfDatacenterTarget(*state, target);
  return state->Find(target) == nullptr &&
         (nodes.empty() || std::ranges::binary_search(nodes, deps_.self));
}

bool HintReplayer::CanReplay(const ring::NodeId& target) const {
  if (deps_.transfer.IsLeaving()) return true;
  return deps_.store.options().delivers &&
         (IsAlive(target) || HasLeft(target) || !RelaysTo(target).empty());
}

base::Task<absl::Status> HintReplayer::Replay(HintLog* log) {
  const size_t hints_max = std::max(kShardBatchHintsMin, kBatchHints / deps_.store.shard_count());
  while (!jobs_.stopping() && CanReplay(log->target())) {
    const bool remote = !RelaysTo(log->target()).empty();
    const size_t bytes_max =
        remote
            ? std::max(kBatchBytes, kRemoteBatchBytes / deps_.store.shard_count() / visited_.size())
            : kBatchBytes;
    THOLOS_CO_ASSIGN_OR_RETURN(HintLog::Batch batch,
                               co_await log->Read(bytes_max, remote ? SIZE_MAX : hints_max));
    if (batch.hints.empty()) co_return absl::OkStatus();
    uint64_t bytes = 0;
    for (const Hint& hint : batch.hints) bytes += hint.body.size();
    co_await Yield();
    if (!deps_.faults.Has("hints_lack_entries"))
      THOLOS_CO_RETURN_IF_ERROR(co_await WriteEntriesFor(batch.hints));
    bool put_back = false;
    size_t delivered = 0;
    const base::MonotonicTime began = deps_.clock.Now();
    auto delivery = remote ? DeliverRemotely(log->target(), batch.hints, &delivered, &put_back)
                           : DeliverAll(log->target(), batch.hints, &delivered, &put_back);
    const absl::Status outcome = co_await std::move(delivery);
    // A node that takes a few at a time gets all in the end.
    if (delivered > 0) {
      batch.end = batch.hints[delivered - 1].end;
      THOLOS_CO_RETURN_IF_ERROR(co_await log->Advance(std::move(batch)));
    }
    THOLOS_CO_RETURN_IF_ERROR(outcome);
    if (put_back) co_return absl::UnavailableError("a table is not known there yet");
    if (remote) {
      co_await jobs_.SleepUntil(deps_.store.totals().replayed.Take(
          began, bytes, deps_.store.options().replay_bytes_per_second_total));
    } else {
      co_await Pace(log, bytes);
    }
  }
  co_return absl::OkStatus();
}

// A hint may be older than a view, or so old that its entries were removed as orphans.
base::Task<absl::Status> HintReplayer::WriteEntriesFor(const std::vector<Hint>& hints) {
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  for (size_t next = 0; next < hints.size() && !state->schema().views().empty();) {
    const RequestOptions options{
        .consistency = ConsistencyLevel::kAny,
        .deadline = deps_.clock.Now() + deps_.store.options().delivery_time_max,
        .background = true};
    std::vector<base::Task<absl::Status>> writes;
    while (next < hints.size() && writes.size() < kBatchHints) {
      auto write = replica::Write::Parse(hints[next++].body);
      if (write.ok() && !state->schema().ViewsOf(write->table).empty())
        writes.push_back(deps_.write_entries(
            std::make_shared<const replica::Write>(*std::move(write)), options));
    }
    // The delivery drops and counts a malformed hint.
    for (const absl::Status& written : co_await base::WhenAll(std::move(writes)))
      if (!written.ok() && !absl::IsDataLoss(written)) co_return written;
  }
  co_return absl::OkStatus();
}

base::Task<void> HintReplayer::Yield() {
  const base::MonotonicTime enough = deps_.clock.Now() + deps_.store.options().replay_yield_max;
  while (deps_.busy() && deps_.clock.Now() < enough) {
    if (!co_await jobs_.Sleep(kYieldStep)) co_return;
  }
}

base::Task<void> HintReplayer::Pace(HintLog* log, uint64_t bytes) {
  const HintOptions& options = deps_.store.options();
  const base::MonotonicTime now = deps_.clock.Now();
  const base::MonotonicTime all =
      deps_.store.totals().replayed.Take(now, bytes, options.replay_bytes_per_second_total);
  const base::MonotonicTime one =
      log->totals().replayed.Take(now, bytes, options.replay_bytes_per_second);
  co_await jobs_.SleepUntil(std::max(all, one));
}

base::Task<absl::Status> HintReplayer::DeliverAll(ring::NodeId target,
                                                  const std::vector<Hint>& hints, size_t* delivered,
                                                  bool* put_back) {
  std::vector<base::Task<absl::Status>> deliveries;
  for (const Hint& hint : hints) deliveries.push_back(Deliver(target, hint, put_back));
  absl::Status all;
  for (const absl::Status& one : co_await base::WhenAll(std::move(deliveries))) {
    all.Update(one);
    if (all.ok()) ++*delivered;
  }
  co_return all;
}

base::Task<absl::Status> HintReplayer::Deliver(ring::NodeId target, const Hint& hint,
                                               bool* put_back) {
  const replica::WritePtr write = ToDeliver(target, hint);
  if (write == nullptr) co_return absl::OkStatus();
  const absl::Status applied = co_await Send(target, write, hint.created_micros);
  co_return co_await Finish(target, write, hint.created_micros, applied, put_back);
}

base::Task<absl::Status> HintReplayer::Finish(ring::NodeId target, replica::WritePtr write,
                                              int64_t created_micros, absl::Status applied,
                                              bool* put_back) {
  HintMetrics& metrics = deps_.store.metrics();
  if (!applied.ok() && deps_.transfer.IsLeaving())
    co_return (co_await deps_.transfer.SendHint(target, write, created_micros)).status();
  if (applied.ok()) {
    metrics.delivered.Add();
    co_return absl::OkStatus();
  }
  if (absl::IsNotFound(applied)) {
    *put_back = true;
    co_return co_await deps_.store.Add(target, write, created_micros);
  }
  // Its bytes are wrong for that node, for ever. All other errors may pass.
  if (absl::IsInvalidArgument(applied)) {
    metrics.dropped_refused.Add();
    deps_.log.Warning("hints", base::StrCat("node ", target.ToString(),
                                            " refuses a hint: ", base::ToStd(applied.message())));
    co_return absl::OkStatus();
  }
  if (deps_.faults.Has("hints_not_awaited")) co_return absl::OkStatus();
  co_return applied;
}

base::Task<absl::Status> HintReplayer::Send(ring::NodeId target, replica::WritePtr write,
                                            int64_t created_micros) {
  const base::Deadline deadline = deps_.clock.Now() + deps_.store.options().delivery_time_max;
  if (!HasLeft(target)) {
    if (!IsAlive(target)) co_return absl::UnavailableError("the node is down");
    const absl::Status applied =
        co_await deps_.replicas.Apply(target, rpc::Verb::kHint, write, {.deadline = deadline});
    if (EpochOfRefusal(applied) == 0) co_return applied;
  }
  // The range has moved since: to whoever has it now, who may lack what this node's target did not
  // get.
  co_return co_await SendToPresentReplicas(std::move(write), created_micros);
}

base::Task<absl::Status> HintReplayer::SendToPresentReplicas(replica::WritePtr write,
                                                             int64_t created_micros) {
  const base::Deadline deadline = deps_.clock.Now() + deps_.store.options().delivery_time_max;
  co_return co_await deps_.write_again(std::move(write), {.consistency = ConsistencyLevel::kQuorum,
                                                          .deadline = deadline,
                                                          .background = true,
                                                          .created_micros = created_micros});
}

replica::WritePtr HintReplayer::ToDeliver(const ring::NodeId& target, const Hint& hint) const {
  HintMetrics& metrics = deps_.store.metrics();
  absl::StatusOr<replica::Write> write = replica::Write::Parse(hint.body);
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  if (write.ok() && (state->schema().FindTruncatedTable(write->table) != nullptr ||
                     deps_.truncations.Covers(write->table, hint.created_micros))) {
    metrics.dropped_truncated.Add();
    return nullptr;
  }
  const auto table = write.ok() ? state->schema().FindTable(write->table) : nullptr;
  if (table == nullptr) {
    metrics.dropped_refused.Add();
    return nullptr;
  }
  if (deps_.store.IsTooOld(hint.created_micros)) {
    (HasLeft(target) ? metrics.dropped_removed : metrics.dropped_old).Add();
    deps_.store.NeedsRepair(target, *write, "a hint was too old", hint.created_micros);
    return nullptr;
  }
  const absl::Duration age = absl::Microseconds(deps_.clock.WallMicros() - hint.created_micros);
  const bool late = age > absl::Seconds(data::UnpurgedSeconds(*table, deps_.clock.WallSeconds())) &&
                    !deps_.faults.Has("hints_outlive_grace");
  if (late || deps_.faults.Has("hints_expire_anew")) {
    absl::StatusOr<data::Mutation> mutation = data::DecodeMutation(write->mutation());
    if (!mutation.ok()) {
      metrics.dropped_refused.Add();
      return nullptr;
    }
    if (deps_.faults.Has("hints_expire_anew"))
      replica::RestartTtls(&mutation->update, deps_.clock.WallSeconds());
    if (late && RemoveLiveValues(&mutation->update, deps_.clock.WallSeconds())) {
      metrics.dropped_old.Add();
      deps_.store.NeedsRepair(target, *write, "a hint was older than gc_grace_seconds",
                              hint.created_micros);
    }
    if (mutation->update.IsEmpty()) return nullptr;
    write = replica::Write::Again(*mutation);
  }
  return std::make_shared<const replica::Write>(*std::move(write));
}

bool HintReplayer::IsAlive(const ring::NodeId& node) const {
  return node == deps_.self || deps_.liveness.IsAlive(node);
}

}  // namespace tholos::coordinator
