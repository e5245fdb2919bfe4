// How a write reaches its replicas, and what becomes of their answers.
#include <algorithm>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/trace.h"
#include "coordinator/write/request.h"

namespace tholos::coordinator {
namespace {

// Part of the request may have been applied, so an error of its entries must not invite a retry.
absl::Status AsUnknownOutcome(const absl::Status& cause, WriteType type,
                              const RequestOptions& options, const ReplicaPlan& plan) {
  return base::MakeRequestError({.kind = base::RequestErrorKind::kTimeout,
                                 .write = true,
                                 .consistency = std::string(ConsistencyName(options.consistency)),
                                 .required = plan.required(),
                                 .write_type = std::string(WriteTypeName(type))},
                                base::ToStd(cause.message()));
}

}  // namespace

base::Task<absl::Status> Writer::Send(Prepared write, WriteType type, RequestOptions options) {
  co_return co_await SendFor(std::move(write), type, options);
}

base::Task<absl::Status> Writer::SendFor(Prepared write, WriteType type,
                                         const RequestOptions& options) {
  shard_.time.source.Observe(write.write->timestamp);
  const base::SeededBugs& faults = shard_.options.faults;
  for (int plans = 1;; ++plans) {
    if (HasViews(write.write->table) &&
        !(type == WriteType::kCas && faults.Has("commits_lack_entries"))) {
      const absl::Status entered = co_await WriteEntriesFor(write.write, options);
      if (!entered.ok())
        co_return type == WriteType::kSimple&& plans == 1
            ? entered
            : AsUnknownOutcome(entered, type, options, write.plan);
    }

    // 1. To all live replicas; a hint for each dead one.
    const std::shared_ptr<Request> request = Begin(std::move(write), options);
    if (request == nullptr) co_return Stopping();
    request->is_commit = type == WriteType::kCas;
    SendAll(request);
    if (!request->plan.dead.empty()) HintForDead(request);

    // 2. Until the level is met, or cannot be any more, or time is up.
    co_await request->decided.WaitUntil(request->deadline);
    if (request->progress.verdict() == Verdict::kEnough) co_return absl::OkStatus();

    // 3. Where one of them is no replica any more: to those that are now. Twice does no harm.
    if (plans < kPlansMax && AnyRefused(request->failed) &&
        co_await CatchUpWithRefusals(shard_.cluster, request->failed, request->deadline) &&
        request->progress.verdict() != Verdict::kEnough) {
      // An error of this plan would say that nothing was sent.
      if (auto again = Prepare(request->write, options); again.ok()) {
        write = *std::move(again);
        continue;
      }
    }

    // 4. Where it stays with these: until all that may still answer have.
    while (request->progress.verdict() == Verdict::kPending) {
      request->decided.Reset();
      if (!co_await request->decided.WaitUntil(request->deadline)) break;
    }
    if (request->progress.verdict() == Verdict::kEnough) co_return absl::OkStatus();
    const absl::Status error = request->progress.Error(type);
    if (faults.Has("timeouts_succeed") &&
        base::GetRequestError(error)->kind == base::RequestErrorKind::kTimeout)
      co_return absl::OkStatus();
    co_return WithReasons(*shard_.cluster.state.Get(), error, request->failed);
  }
}

std::shared_ptr<Writer::Request> Writer::Begin(Prepared write, const RequestOptions& options) {
  const auto request = std::make_shared<Request>(*this, options.consistency, std::move(write.plan));
  if (!request->background) return nullptr;
  request->write = std::move(write.write);
  if (options.background) request->verb = rpc::Verb::kReplayWrite;
  request->room = std::move(write.room);
  request->applied_here = write.applied_here;
  const bool endless = shard_.options.faults.Has("deadlines_ignored");
  request->deadline = endless ? base::Deadline::Infinite() : options.deadline;
  request->trace = options.trace;
  if (request->trace != nullptr) request->trace->Add("write needs " + request->plan.ToString());
  request->created_micros =
      options.created_micros != 0 ? options.created_micros : shard_.clock.WallMicros();
  return request;
}

// One copy to each other datacenter; relays hand on what somebody waits for.
void Writer::SendAll(const std::shared_ptr<Request>& request) {
  const ReplicaPlan& plan = request->plan;
  absl::btree_map<ring::DatacenterId, std::vector<ReplicaPlan::Target>> remote;
  for (size_t i = 0; i < plan.targets.size(); ++i) {
    const ReplicaPlan::Target& replica = plan.targets[i];
    if (request->applied_here && replica.node == shard_.options.self) {
      Took(replica, absl::OkStatus(), *request);
      continue;
    }
    if (!request->IsRemoteCopy(replica)) {
      if (request->trace != nullptr) {
        shard_.work.background.SpawnNow(SendTo(replica, request));
      } else if (replica.node == shard_.options.self) {
        ApplyHere(replica, request);
      } else {
        SendOver(i, request);
      }
    } else {
      remote[replica.datacenter].push_back(replica);
    }
  }
  if (remote.empty()) return;
  size_t holders = plan.targets.size();
  for (auto& [datacenter, replicas] : remote) {
    holders -= replicas.size();
    SendToDatacenter(std::move(replicas), request);
  }
  if (!shard_.options.faults.Has("remote_copies_hold_room")) request->room_holders = holders;
  request->ReleaseRoomIfUnused();
}

base::Task<void> Writer::SendTo(ReplicaPlan::Target replica, std::shared_ptr<Request> request) {
  auto under_way = shard_.room.replicas.Send(ReplicaQueues::Kind::kWrite, replica.node);
  const absl::Status applied = co_await shard_.replicas.Apply(replica.node, request->verb,
                                                              request->write, request->asking());
  under_way.Ended(applied);
  if (!Took(replica, applied, *request)) co_await HintFor(replica.node, std::move(request));
}

// The request keeps the scope open.
base::RunningNow Writer::ApplyHere(ReplicaPlan::Target replica, std::shared_ptr<Request> request) {
  auto under_way = shard_.room.replicas.Send(ReplicaQueues::Kind::kWrite, replica.node);
  const absl::Status applied = co_await shard_.replicas.own().Apply(
      *request->write, {.deadline = request->deadline,
                        .epoch = request->plan.epoch,
                        .late = request->verb == rpc::Verb::kReplayWrite});
  under_way.Ended(applied);
  if (!Took(replica, applied, *request)) co_await HintFor(replica.node, std::move(request));
}

void Writer::SendOver(size_t target, const std::shared_ptr<Request>& request) {
  const ring::NodeId& node = request->plan.targets[target].node;
  request->under_way[target].emplace(shard_.room.replicas.Send(ReplicaQueues::Kind::kWrite, node));
  shard_.replicas.Ask(*shard_.cluster.state.Get(),
                      {.to = node,
                       .verb = request->verb,
                       .token = request->write->token,
                       .body = request->write->body,
                       .epoch = request->plan.epoch},
                      request->deadline, request, static_cast<uint32_t>(target));
}

// What a replica said: it counts, or (false) it is to get a hint. Also where it is no replica any more
// and the client has its answer already: whoever delivers the hint finds out who is.
bool Writer::Took(const ReplicaPlan::Target& replica, const absl::Status& applied,
                  Request& request) const {
  if (applied.ok()) {
    request.progress.Acknowledged(replica.group, replica.other_group);
    if (request.is_commit) request.on_a_replica.Set();
  } else {
    request.progress.Failed(applied, replica.group, replica.other_group);
    request.failed.push_back({replica.node, applied});
    if (EpochOfRefusal(applied) != 0) request.decided.Set();
  }
  if (!request.IsRemoteCopy(replica)) ++request.local_responses;
  request.ReleaseRoomIfUnused();
  request.Changed();
  return applied.ok() || shard_.options.faults.Has("hints_for_dead_only");
}

base::Task<void> Writer::HintFor(ring::NodeId replica, std::shared_ptr<Request> request) {
  // A proposal that no replica has committed may be discarded (stale_proposal.h), and a hint must not commit it afterwards.
  if (request->is_commit && !request->on_a_replica.is_set() &&
      !co_await request->on_a_replica.WaitUntil(request->deadline)) {
    request->progress.Hinted(false);
    request->Changed();
    co_return;
  }
  const absl::Status kept =
      co_await shard_.writes.hints.Add(replica, request->write, request->created_micros);
  request->progress.Hinted(kept.ok());
  if (shard_.options.faults.Has("hints_count") && kept.ok()) request->progress.HintCounts();
  if (request->trace != nullptr)
    request->trace->Add(base::StrCat(kept.ok() ? "kept a hint for " : "could not keep a hint for ",
                                     replica.ToString()));
  request->Changed();
}

}  // namespace tholos::coordinator
