#include "coordinator/write/write.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/generations.h"
#include "coordinator/own_replica.h"
#include "coordinator/progress.h"
#include "coordinator/requests.h"
#include "coordinator/views/entries.h"

namespace tholos::coordinator {
namespace {

// This is the error for a write that this node's replica was given and has not answered.
absl::Status Unanswered(ConsistencyLevel level) {
  Progress progress({1});
  progress.Asked();
  return progress.Error(
      level, {.write = true, .write_type = std::string(WriteTypeName(WriteType::kSimple))});
}

// A write holds its memory until its last replica has responded. A sick one gets hints instead, if the level does not need it.
void LeaveOutSick(const ClusterView& cluster, ReplicaPlan* plan) {
  const auto avoided = cluster.liveness.Avoided();
  while (plan->targets.size() > 1 && avoided->contains(plan->targets.back().node) &&
         plan->targets.back().node != cluster.self) {
    for (size_t group = 0; group < plan->needs.size(); ++group) {
      const auto counts = [group](const ReplicaPlan::Target& target) {
        return target.CountsIn(group);
      };
      if (std::cmp_less(std::count_if(plan->targets.begin(), plan->targets.end() - 1, counts),
                        plan->needs[group]))
        return;
    }
    plan->dead.push_back(plan->targets.back().node);
    plan->targets.pop_back();
  }
}

}  // namespace

// A write that may outlast who waits for it.
struct Writer::Alone {
  base::Event done;
  absl::Status status;
  base::Semaphore::Units room;
};

base::Task<absl::Status> Writer::Write(const data::Mutation& mutation, RequestOptions options) {
  absl::StatusOr<data::EncodedMutation> encoded = replica::CheckAndEncode(mutation);
  if (!encoded.ok()) return base::Task<absl::Status>::Ready(encoded.status());
  return Write(*std::move(encoded), std::move(options));
}

base::Task<absl::Status> Writer::Write(data::EncodedMutation mutation, RequestOptions options) {
  base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside) return base::Task<absl::Status>::Ready(Stopping());
  const base::MonotonicTime now = shard_.clock.Now();
  absl::StatusOr<replica::WritePtr> write = Accept(std::move(mutation), now);
  if (!write.ok()) return base::Task<absl::Status>::Ready(write.status());
  return Measure(std::move(inside), *std::move(write), std::move(options), now, /*of_client=*/true);
}

base::Task<absl::Status> Writer::WriteAgain(replica::WritePtr write, RequestOptions options) {
  base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside) return base::Task<absl::Status>::Ready(Stopping());
  return Measure(std::move(inside), std::move(write), std::move(options), shard_.clock.Now(),
                 /*of_client=*/false);
}

absl::StatusOr<replica::WritePtr> Writer::Accept(data::EncodedMutation mutation,
                                                 base::MonotonicTime now) {
  THOLOS_RETURN_IF_ERROR(AdmitPartition(shard_, PartitionRates::Kind::kWrite, mutation.table,
                                        mutation.key.token, now));
  const data::Timestamp largest = mutation.newest;
  const data::Timestamp clock =
      shard_.options.faults.Has("clients_move_clock") ? largest : shard_.time.source.last();
  THOLOS_ASSIGN_OR_RETURN(
      replica::Write write,
      replica::Write::Of(std::move(mutation), shard_.options.mutation_bytes_max, clock));
  THOLOS_RETURN_IF_ERROR(CheckTimestamp(shard_.time, largest));
  THOLOS_RETURN_IF_ERROR(
      CheckViewKeys(shard_.cluster.state.Get()->schema(), write.table, write.mutation()));
  return std::make_shared<const replica::Write>(std::move(write));
}

base::Task<absl::Status> Writer::Measure(base::Gate::Holder, replica::WritePtr write,
                                         RequestOptions options, base::MonotonicTime start,
                                         bool of_client) {
  const ConsistencyLevel level = options.consistency;
  const std::string_view statement = options.statement;
  const data::TableId table = write->table;
  options.deadline = EffectiveDeadline(shard_, options.deadline, start);
  const std::shared_ptr<Alone> alone = ApplyAlone(write, options);
  absl::Status outcome;
  if (alone == nullptr || !co_await alone->done.WaitUntil(options.deadline) || !alone->status.ok())
    outcome = co_await Perform(write, options, alone != nullptr);
  // The replica may have the row although a new view has made it refuse, so an error of the entries must not invite a retry.
  if (alone != nullptr && !outcome.ok() && HasViews(table))
    outcome = OutcomeOfAttempts(Unanswered(level), outcome);
  for (int followed = 0;
       !outcome.ok() && !options.background && followed < kTruncationsFollowedMax &&
       FollowTruncation(shard_.cluster, &write);
       ++followed) {
    outcome = OutcomeOfAttempts(outcome, co_await Perform(write, options, /*sent=*/false));
  }
  if (of_client && outcome.ok()) outcome = CheckUnordered(shard_, write->table, level);
  const absl::Duration took = shard_.clock.Now() - start;
  shard_.metrics.writes.Count(level, took, outcome);
  NoteIfSlow(shard_, {"write", table, level, took, statement}, outcome);
  co_return outcome;
}

base::Task<absl::Status> Writer::SendParts(std::vector<Prepared> parts, WriteType type,
                                           const RequestOptions& options) {
  const auto stays_here = [this](const Prepared& part) {
    return part.plan.targets.size() == 1 && part.plan.targets[0].node == shard_.options.self;
  };
  absl::InlinedVector<std::shared_ptr<Alone>, 4> alone(parts.size());
  // SendFor never says of a batch's part that nothing was sent, so one that fails here can go on there.
  if (type != WriteType::kSimple && std::ranges::all_of(parts, stays_here)) {
    for (size_t i = 0; i < parts.size(); ++i) {
      alone[i] = ApplyAlone(parts[i].write, options);
      if (alone[i] != nullptr) parts[i].room.Release();  // It has taken its own.
    }
  }
  std::vector<base::Task<absl::Status>> sending;
  for (size_t i = 0; i < parts.size(); ++i) {
    if (alone[i] != nullptr && co_await alone[i]->done.WaitUntil(options.deadline) &&
        alone[i]->status.ok())
      continue;
    sending.reserve(parts.size());
    sending.push_back(SendFor(std::move(parts[i]), type, options));
  }
  absl::Status outcome;
  if (sending.empty()) co_return outcome;
  for (const absl::Status& one : co_await base::WhenAll(std::move(sending))) outcome.Update(one);
  co_return outcome;
}

// Null: not the only replica here, or a bound is exceeded; the general way tells which.
std::shared_ptr<Writer::Alone> Writer::ApplyAlone(const replica::WritePtr& write,
                                                  const RequestOptions& options) {
  if (options.trace != nullptr || !shard_.time.ceiling.Covers(write->timestamp)) return nullptr;
  const ring::ClusterState& state = *shard_.cluster.state.Get();
  const data::TableSchema* table = state.schema().PeekTable(write->table);
  if (table == nullptr || !state.schema().ViewsOf(write->table).empty() ||
      !OwnReplicaIsEnough(shard_.cluster, state, table->keyspace, write->token, options.consistency,
                          /*only=*/true)) {
    return nullptr;
  }
  if (!shard_.room.replicas.HasRoom(ReplicaQueues::Kind::kWrite, shard_.options.self,
                                    options.deadline))
    return nullptr;
  auto room = shard_.room.in_flight.TryAcquire(static_cast<int64_t>(write->body.size()));
  base::Gate::Holder inside = shard_.work.background.Enter();
  if (!room || !inside) return nullptr;
  shard_.time.source.Observe(write->timestamp);
  const auto alone = std::make_shared<Alone>();
  alone->room = std::move(room);
  ApplyAlone(std::move(inside), alone, write,
             {.deadline = options.deadline, .epoch = state.epoch()});
  return alone;
}

base::RunningNow Writer::ApplyAlone(base::Gate::Holder, std::shared_ptr<Alone> alone,
                                    replica::WritePtr write, replica::Request how) {
  auto under_way = shard_.room.replicas.Send(ReplicaQueues::Kind::kWrite, shard_.options.self);
  alone->status = co_await shard_.replicas.own().Apply(*write, how);
  under_way.Ended(alone->status);
  alone->room.Release();
  alone->done.Set();
}

// No coroutine: most writes have nothing to wait for before they are sent.
base::Task<absl::Status> Writer::Perform(const replica::WritePtr& write, RequestOptions& options,
                                         bool sent) {
  if (shard_.time.ceiling.Covers(write->timestamp)) {
    absl::StatusOr<Prepared> prepared = Prepare(write, options);
    if (prepared.ok()) return SendFor(*std::move(prepared), WriteType::kSimple, options);
  }
  return PerformLater(write, options, sent);
}

base::Task<absl::Status> Writer::PerformLater(const replica::WritePtr& write,
                                              RequestOptions& options, bool sent) {
  if (!shard_.time.ceiling.Covers(write->timestamp))
    THOLOS_CO_RETURN_IF_ERROR(co_await Cover(write->timestamp, options.deadline));
  absl::StatusOr<Prepared> prepared = Prepare(write, options);
  while (ReplicaQueues::IsRefusal(prepared.status()) &&
         co_await AwaitRoom(shard_, prepared.status(), options.deadline)) {
    prepared = Prepare(write, options);
  }
  if (!prepared.ok()) {
    // Its errors say that nothing was sent.
    if (sent) co_return Unanswered(options.consistency);
    if (shard_.options.faults.Has("unavailable_after_sending")) {
      options.consistency = ConsistencyLevel::kAny;
      if (auto anyway = Prepare(write, options); anyway.ok())
        (void)co_await Send(*std::move(anyway), WriteType::kSimple, std::move(options));
    }
    co_return prepared.status();
  }
  co_return co_await Send(*std::move(prepared), WriteType::kSimple, std::move(options));
}

base::Task<absl::Status> Writer::Cover(data::Timestamp timestamp, base::Deadline deadline) {
  const absl::Status covered = co_await shard_.time.ceiling.RaiseAbove(timestamp, deadline);
  if (covered.ok()) co_return covered;
  // Nothing was sent.
  co_return base::Overloaded(
      base::StrCat("the node cannot keep its timestamps: ", base::ToStd(covered.message())));
}

absl::StatusOr<ReplicaPlan> Writer::Plan(const Expected& write, ConsistencyLevel level) const {
  const ring::ClusterState& state = *shard_.cluster.state.Get();
  const data::TableSchema* table = state.schema().PeekTable(write.table);
  if (table == nullptr) return KeyspaceOf(state, write.table).status();
  return PlanKey(shard_.cluster, state, table->keyspace, write.token, level, PlanWrite);
}

absl::StatusOr<Writer::Prepared> Writer::Prepare(replica::WritePtr write,
                                                 const RequestOptions& options) const {
  THOLOS_ASSIGN_OR_RETURN(Prepared prepared,
                          Prepare({write->table, write->token, write->body.size()}, options));
  prepared.write = std::move(write);
  return prepared;
}

absl::StatusOr<Writer::Prepared> Writer::Prepare(const Expected& write,
                                                 const RequestOptions& options) const {
  Prepared prepared;
  prepared.room = shard_.room.in_flight.TryAcquire(static_cast<int64_t>(write.bytes));
  if (!prepared.room) return base::Overloaded("too many bytes of requests in flight");
  THOLOS_ASSIGN_OR_RETURN(prepared.plan, Plan(write, options.consistency));
  if (shard_.room.in_flight.available() < shard_.room.in_flight.capacity() / 2)
    LeaveOutSick(shard_.cluster, &prepared.plan);
  if (!remote_queues_.empty()) THOLOS_RETURN_IF_ERROR(SpillRemoteCopies(&prepared.plan));
  if (options.consistency != ConsistencyLevel::kAny) {
    THOLOS_RETURN_IF_ERROR(
        AdmitPlan(shard_, ReplicaQueues::Kind::kWrite, options.deadline, &prepared.plan));
  }
  return prepared;
}

}  // namespace tholos::coordinator
