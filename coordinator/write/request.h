// One write on its way to its replicas, held by everybody who works on it.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "coordinator/plan_again.h"
#include "coordinator/requests.h"
#include "coordinator/write/write.h"
#include "coordinator/write/write_progress.h"

namespace tholos::coordinator {

// The answers of other nodes come here, by their place among the plan's targets.
struct Writer::Request final : rpc::AnswerSink, std::enable_shared_from_this<Request> {
  Request(Writer& writer, ConsistencyLevel level, ReplicaPlan replicas)
      : writer(writer),
        background(writer.shard_.work.background.Enter()),
        plan(std::move(replicas)),
        under_way(plan.targets.size()),
        progress(level, plan) {}

  Writer& writer;
  base::Gate::Holder background;  // a last answer may leave a hint to be kept
  const ReplicaPlan plan;
  absl::InlinedVector<std::optional<ReplicaQueues::UnderWay>, 4> under_way;  // of SendOver
  replica::WritePtr write;
  rpc::Verb verb = rpc::Verb::kWrite;
  base::Deadline deadline;
  int64_t created_micros = 0;
  bool applied_here = false;
  TraceHandle trace;
  WriteProgress progress;
  std::vector<FailedReplica> failed;
  base::Semaphore::Units room;
  // The level is met, or cannot be any more; or a replica refused because it is none.
  base::Event decided;
  bool is_commit = false;    // of a Paxos proposal
  base::Event on_a_replica;  // set only for a commit

  // Remote copies count against their datacenter's queue (remote_queue.h), so only the other targets hold `room`.
  size_t room_holders = SIZE_MAX;
  size_t local_responses = 0;

  bool IsRemoteCopy(const ReplicaPlan::Target& replica) const {
    return replica.datacenter != plan.own_datacenter &&
           plan.own_datacenter != ring::kNoDatacenter && verb == rpc::Verb::kWrite;
  }
  void ReleaseRoomIfUnused() {
    if (local_responses >= room_holders) room.Release();
  }
  Asking asking() const { return {.deadline = deadline, .epoch = plan.epoch, .trace = trace}; }

  void Changed() {
    if (progress.verdict() != Verdict::kPending) decided.Set();
  }

  void OnAnswer(uint32_t which, absl::StatusOr<std::string> answer) override {
    const ReplicaPlan::Target& replica = plan.targets[which];
    under_way[which]->Ended(answer.status());
    writer.shard_.replicas.Note(replica.node, answer.status());
    if (writer.Took(replica, answer.status(), *this)) return;
    base::Scope::Spawn(writer.HintFor(replica.node, shared_from_this()), background.Another());
  }
};

}  // namespace tholos::coordinator
