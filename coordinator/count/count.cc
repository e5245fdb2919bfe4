#include "coordinator/count/count.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/errors.h"
#include "base/redacted_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/count/outcome.h"
#include "coordinator/decide/common.h"
#include "coordinator/plan_again.h"
#include "coordinator/progress.h"
#include "coordinator/requests.h"
#include "coordinator/trace.h"
#include "data/codec.h"
#include "data/counter.h"
#include "replica/write.h"

namespace tholos::coordinator {
namespace {

using Answered = base::Task<absl::StatusOr<std::string>>;

// How long a leader that is behind the sender of an increment may take to catch up.
constexpr absl::Duration kCatchUpTime = absl::Seconds(2);

bool IsIn(const ring::ReplicaSet& set, const ring::NodeId& node) {
  return std::find(set.begin(), set.end(), node) != set.end();
}

// A local level is counted in the leader's datacenter.
bool HasHealthierLeader(const ClusterView& cluster, const ring::ClusterState& state,
                        const ring::ReplicaSet& replicas) {
  return cluster.liveness.avoids_itself() &&
         std::ranges::any_of(replicas, [&](const ring::NodeId& node) {
           return node != cluster.self &&
                  state.DatacenterOf(node) == state.DatacenterOf(cluster.self) &&
                  cluster.liveness.IsAlive(node) && !cluster.liveness.Avoided()->contains(node);
         });
}

bool IsOneRowOfIncrements(const data::Partition& update) {
  if (!update.deletion.live() || update.static_row || !update.range_tombstones.empty() ||
      update.rows.size() != 1)
    return false;
  const data::Row& row = update.rows.front();
  return row.liveness.empty() && row.deletion.live() && row.complex_deletions.empty() &&
         !row.cells.empty() && std::ranges::all_of(row.cells, data::IsIncrement);
}

// Whether a leader that ended so has counted nothing, and another may be asked.
bool WasRefused(const absl::Status& why) {
  if (why.ok() || IsUnanswered(why)) return false;
  const auto error = base::GetRequestError(why);
  return !error.has_value() || error->kind == base::RequestErrorKind::kOverloaded ||
         error->kind == base::RequestErrorKind::kUnavailable;
}

// The sender may reach this node although the other replicas do not. A node with a slow disk is asked last, and so does not decline.
bool DeclinesToLead(ClusterView& cluster, const CountMessage& request) {
  const auto avoided = cluster.liveness.Avoided();
  if (avoided->empty() || cluster.liveness.avoids_itself()) return false;
  const ring::ClusterState& state = *cluster.state.Get();
  const data::TableSchema* table = state.schema().PeekTable(request.increments.table);
  if (table == nullptr) return false;
  const auto plan = PlanKey(cluster, state, table->keyspace, request.increments.update.key.token,
                            request.level, PlanWrite);
  // Only the replicas of the first group could lead instead.
  const auto is_healthy = [&avoided](const ReplicaPlan::Target& target) {
    return target.group == 0 && !avoided->contains(target.node);
  };
  return plan.ok() &&
         std::cmp_less(std::ranges::count_if(plan->targets, is_healthy), plan->needs[0]);
}

}  // namespace

std::string EncodeCount(const CountMessage& message) {
  std::string out(1, static_cast<char>(message.level));
  base::PutFixed64(&out, message.number);
  out += data::EncodeMutation(message.increments);
  return out;
}

absl::StatusOr<CountMessage> DecodeCount(std::string_view bytes) {
  constexpr size_t kHeadBytes = 9;
  if (bytes.size() < kHeadBytes) return absl::DataLossError("malformed increment: too short");
  CountMessage message;
  const auto level = ConsistencyFromNumber(static_cast<uint8_t>(bytes[0]));
  if (!level.ok()) return absl::DataLossError("malformed increment: no such consistency level");
  message.level = *level;
  message.number = base::LoadFixed64(bytes.data() + 1);
  THOLOS_ASSIGN_OR_RETURN(message.increments, data::DecodeMutation(bytes.substr(kHeadBytes)));
  return message;
}

base::Task<absl::Status> CountWriter::Count(const data::Mutation& mutation,
                                            std::optional<base::Uuid> request,
                                            RequestOptions options) {
  const base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside) co_return Stopping();
  const base::MonotonicTime start = shard_.clock.Now();
  options.deadline = EffectiveDeadline(shard_, options.deadline, start);
  const ConsistencyLevel level = options.consistency;
  const std::string_view statement = options.statement;
  const data::TableId table = mutation.table;
  const absl::Status outcome = co_await Perform(mutation, request, options);
  const absl::Duration took = shard_.clock.Now() - start;
  shard_.metrics.counts.Count(level, took, outcome);
  NoteIfSlow(shard_, {"count", table, level, took, statement}, outcome);
  co_return outcome;
}

base::Task<absl::Status> CountWriter::Perform(const data::Mutation& mutation,
                                              std::optional<base::Uuid> request,
                                              const RequestOptions& options) {
  // A hint would have to be counted by somebody, who might do it twice.
  if (options.consistency == ConsistencyLevel::kAny) {
    return base::Task<absl::Status>::Ready(
        base::InvalidRequest("Consistency level ANY is not supported for counters"));
  }
  return IsOneRowOfIncrements(mutation.update) ? Increment(mutation, request, options)
                                               : PerformParts(mutation, request, options);
}

base::Task<absl::Status> CountWriter::Increment(const data::Mutation& increments,
                                                std::optional<base::Uuid> request,
                                                const RequestOptions& options) {
  if (request.has_value() && !shard_.options.faults.Has("ids_ignored"))
    return CountOnce(increments, *request, options);
  absl::Status admitted = AdmitPartition(shard_, PartitionRates::Kind::kWrite, increments.table,
                                         increments.update.key.token, shard_.clock.Now());
  return admitted.ok() ? CountSomewhere(increments, options)
                       : base::Task<absl::Status>::Ready(std::move(admitted));
}

base::Task<absl::Status> CountWriter::PerformParts(const data::Mutation& mutation,
                                                   std::optional<base::Uuid> request,
                                                   const RequestOptions& options) {
  CountedParts parts = SplitCounted(mutation);
  const bool has_others = !parts.others.update.IsEmpty();
  if (has_others) THOLOS_CO_RETURN_IF_ERROR(co_await writer_.Write(parts.others, options));
  if (parts.increments.update.IsEmpty()) co_return absl::OkStatus();
  absl::Status counted = co_await Increment(parts.increments, request, options);
  if (!has_others) co_return counted;
  const absl::Status ended[] = {absl::OkStatus(), std::move(counted)};
  co_return JoinCounts(options.consistency, ended);
}

base::Task<absl::Status> CountWriter::CountOnce(data::Mutation mutation, base::Uuid request,
                                                RequestOptions options) {
  Increments increments(mutation.table, mutation.update.key);
  THOLOS_CO_RETURN_IF_ERROR(increments.Add(mutation.update));
  const ring::ClusterState::Ptr state = shard_.cluster.state.Get();
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(*state, mutation.table));
  THOLOS_CO_ASSIGN_OR_RETURN(const ring::TokenReplicas* keepers,
                             state->FindTokenReplicas(keyspace, increments.key().token));
  const size_t replicas = keepers->natural.size() + keepers->pending.size();
  const bool local = options.attempts_stay_local;
  const ConsistencyLevel serial =
      local ? ConsistencyLevel::kLocalSerial : ConsistencyLevel::kSerial;
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t instance,
                             local ? LocalInstance(shard_.cluster) : absl::StatusOr<uint64_t>(0));
  // An unavailable quorum is reported as such, before a silent peer is.
  THOLOS_CO_ASSIGN_OR_RETURN(
      const ReplicaPlan plan,
      PlanKey(shard_.cluster, *state, keyspace, increments.key().token, serial, PlanDecision));
  const bool needs_peer =
      (local ? plan.required() : replicas) > 1 || !IsIn(keepers->natural, shard_.options.self);
  THOLOS_CO_RETURN_IF_ERROR(co_await cuts_.Learn(needs_peer, options.deadline));

  bool proposed = false;
  std::vector<CrowdedRow> crowded;
  Conditional once{.read = increments.Read(shard_.clock.WallSeconds()),
                   .request = request,
                   .serial = serial,
                   .in_datacenter = local};
  once.decide = [&](const data::Partition& found,
                    data::Timestamp timestamp) -> absl::StatusOr<std::optional<data::Mutation>> {
    THOLOS_ASSIGN_OR_RETURN(data::Mutation next,
                            increments.Count(found, cuts_.incarnation().OwnerOfRequestIds(instance),
                                             {.now = timestamp, .only_replica = replicas == 1}));
    THOLOS_ASSIGN_OR_RETURN(crowded, FindCrowdedRows(found, next.update, replicas));
    proposed = true;
    return std::optional(std::move(next));
  };
  const ConsistencyLevel level = options.consistency;
  const absl::Status counted = (co_await decider_.Decide(once, std::move(options))).status();
  if (counted.ok()) {
    folder_.Request(mutation.table, increments.key(), crowded);
  } else if (proposed &&
             (absl::IsNotFound(counted) || EpochOfRefusal(counted) != 0 ||
              shard_.cluster.state.Get()->schema().FindTable(mutation.table) == nullptr)) {
    // The table was truncated or dropped, perhaps after the proposal was accepted.
    co_return UnknownCount(level, 1, absl::OkStatus());
  }
  auto error = base::GetRequestError(counted);
  if (!error.has_value() || error->write_type.empty()) co_return counted;
  error->write_type = std::string(WriteTypeName(WriteType::kCounter));
  co_return base::MakeRequestError(*std::move(error), base::ToStd(counted.message()));
}

base::Task<absl::Status> CountWriter::CountSomewhere(const data::Mutation& increments,
                                                     const RequestOptions& options) {
  const data::Token token = increments.update.key.token;
  const ring::NodeId self = shard_.options.self;
  std::string message;
  absl::Status refusal;
  for (int plans = 1; plans <= kPlansMax; ++plans) {
    // 1. By a replica that has the counter's past.
    const ring::ClusterState::Ptr state = shard_.cluster.state.Get();
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(*state, increments.table));
    THOLOS_CO_ASSIGN_OR_RETURN(const ring::TokenReplicas* replicas,
                               state->FindTokenReplicas(keyspace, token));
    if (IsIn(replicas->natural, self) &&
        (plans > 1 || !HasHealthierLeader(shard_.cluster, *state, replicas->natural)) &&
        shard_.replicas.own().CheckComplete(increments.table, replica::RangeOf(token)).ok()) {
      refusal = co_await leader_.Count(increments, options);
      if (EpochOfRefusal(refusal) == 0) co_return refusal;
      continue;
    }
    THOLOS_CO_ASSIGN_OR_RETURN(
        const ReplicaPlan plan,
        PlanKey(shard_.cluster, *state, keyspace, token, options.consistency, PlanWrite));

    // 2. Another one if it refuses, but not if it is silent.
    if (message.empty()) message = EncodeCount({options.consistency, random_.Next(), increments});
    std::vector<FailedReplica> behind;
    for (const ReplicaPlan::Target& target : plan.targets) {
      if (!IsIn(replicas->natural, target.node) || target.node == self || !target.counts())
        continue;
      refusal = co_await CountAt(target.node, message, token, plan.epoch, options);
      if (IsUnanswered(refusal) && !base::GetRequestError(refusal).has_value()) {
        if (shard_.options.faults.Has("silent_leader_replaced")) continue;
        co_return UnknownCount(options.consistency, plan.required(), refusal);
      }
      if (EpochOfRefusal(refusal) != 0) {
        behind.push_back({target.node, refusal});
        message.clear();  // The leader would answer the same number with the same refusal.
        break;
      }
      if (!WasRefused(refusal)) co_return refusal;
    }

    // 3. Where the ring has changed: by the new one.
    if (behind.empty() && plans == 1 && IsIn(replicas->natural, self) &&
        shard_.cluster.liveness.avoids_itself())
      continue;
    if (behind.empty()) break;
    if (!co_await CatchUpWithRefusals(shard_.cluster, std::move(behind), options.deadline)) break;
  }
  if (base::GetRequestError(refusal).has_value() && EpochOfRefusal(refusal) == 0) co_return refusal;
  if (absl::IsNotFound(refusal)) co_return refusal;
  co_return base::Overloaded(
      base::StrCat("no replica took the increment: ", base::ToStd(refusal.message())));
}

// What the transport gives is without a typed error.
base::Task<absl::Status> CountWriter::CountAt(ring::NodeId leader, const std::string& message,
                                              data::Token token, uint64_t epoch,
                                              const RequestOptions& options) {
  if (options.trace != nullptr)
    options.trace->Add(base::StrCat("to be counted by ", leader.ToString()));
  const absl::StatusOr<std::string> answer = co_await shard_.replicas.AskForAnswer(
      leader, {.verb = rpc::Verb::kCount, .token = token, .body = message},
      {.deadline = options.deadline, .epoch = epoch});
  if (!answer.ok()) co_return answer.status();
  std::string_view bytes = *answer;
  absl::Status outcome;
  THOLOS_CO_RETURN_IF_ERROR(base::DecodeStatus(&bytes, &outcome));
  if (options.trace != nullptr)
    options.trace->Add(outcome.ok()
                           ? "counted"
                           : base::StrCat("not counted: ", base::WithoutValues(outcome).message()));
  co_return outcome;
}

Answered CountWriter::Answer(rpc::Incoming message) {
  const base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside) co_return Stopping();
  THOLOS_CO_ASSIGN_OR_RETURN(CountMessage request, DecodeCount(message.body));
  const base::MonotonicTime now = shard_.clock.Now();
  const base::Deadline deadline = EffectiveDeadline(shard_, message.deadline, now);
  if (message.epoch > shard_.cluster.state.Get()->epoch()) {
    // If it fails, the leader refuses by what it knows.
    (void)co_await shard_.cluster.catch_up(message.epoch, message.from,
                                           std::min(deadline, now + kCatchUpTime));
  }
  if (request.level == ConsistencyLevel::kLocalSerial && request.increments.update.IsEmpty()) {
    const Conditional barrier =
        LocalBarrier(request.increments.table, request.increments.update.key);
    const RequestOptions options{.consistency = ConsistencyLevel::kLocalQuorum,
                                 .deadline = deadline};
    THOLOS_CO_RETURN_IF_ERROR((co_await decider_.Decide(barrier, options)).status());
    co_return std::string();
  }
  std::shared_ptr<Led> led;
  if (Remember({message.from, request.number}, now, deadline, &led)) {
    if (DeclinesToLead(shard_.cluster, request)) {
      led->outcome = base::Overloaded(
          "nothing was counted: too few replicas respond to the one that was to lead");
    } else {
      led->outcome = co_await leader_.Count(request.increments,
                                            {.consistency = request.level, .deadline = deadline});
    }
    led->done.Set();
  } else if (!co_await led->done.WaitUntil(deadline)) {
    co_return absl::DeadlineExceededError("a copy of the message is still being counted");
  }
  std::string body;
  base::EncodeStatus(led->outcome, &body);
  co_return body;
}

bool CountWriter::Remember(const MessageId& id, base::MonotonicTime now, base::Deadline deadline,
                           std::shared_ptr<Led>* led) {
  while (!forgotten_at_.empty() && forgotten_at_.front().first <= now) {
    led_.erase(forgotten_at_.front().second);
    forgotten_at_.pop_front();
  }
  std::shared_ptr<Led>& known = led_[id];
  const bool is_first = known == nullptr;
  if (is_first) {
    known = std::make_shared<Led>();
    forgotten_at_.emplace_back(deadline, id);
  }
  *led = known;
  return is_first;
}

}  // namespace tholos::coordinator
