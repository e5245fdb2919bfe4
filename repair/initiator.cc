// The Initiator divides a repair into sessions, picks their replicas, and runs a pass for each.
#include "repair/pass.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "rpc/verbs/repair.h"

namespace tholos::repair {
namespace {

constexpr absl::Duration kAbortTime = absl::Seconds(2);
constexpr absl::Duration kRunTime = absl::Hours(1);
// Automatic work must not wait that long for a replica that has died. A longer session still ends there.
constexpr absl::Duration kAutomaticRunTime = absl::Seconds(45);
// A restart costs a throttled pass no more than this.
constexpr uint64_t kSessionSeconds = 8;

}  // namespace

Initiator::Initiator(Context& context, Ledger& ledger, Participant& participant)
    : context_(context),
      ledger_(ledger),
      participant_(participant),
      last_session_(context.random.Stream("repair").Next() << 32),
      passes_(context.metrics.AddCounter("tholos_repair_sessions_total",
                                         "Repair sessions that this node has completed")),
      failed_passes_(context.metrics.AddCounter(
          "tholos_repair_failed_sessions_total",
          "Repair sessions of this node that failed, other than by meeting another one")),
      moved_bytes_(context.metrics.AddCounter(
          "tholos_repair_moved_bytes_total",
          "Bytes of hashes and rows that this node's repair sessions have sent and received")) {}

base::Task<absl::StatusOr<Reply>> Initiator::Ask(ring::NodeId node, Step step, Totals* totals) {
  if (node == context_.self) co_return co_await participant_.Handle(std::move(step));
  const absl::Duration run_time =
      step.mode.scheduled || step.mode.heals ? kAutomaticRunTime : kRunTime;
  const absl::Duration time = step.kind == Step::Kind::kRun     ? run_time
                              : step.kind == Step::Kind::kAbort ? kAbortTime
                                                                : kStepTime;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string reply,
                             co_await Call(node, rpc::kRepairVerb, Encode(step), time, totals));
  co_return DecodeReply(reply);
}

base::Task<absl::StatusOr<std::string>> Initiator::Call(ring::NodeId node, rpc::Verb verb,
                                                        std::string body, absl::Duration time,
                                                        Totals* totals) {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const ring::NodeInfo* const info = state->Find(node);
  if (info == nullptr) co_return absl::AbortedError("the ring has changed");
  uint64_t bytes = body.size();
  absl::StatusOr<std::string> answer = co_await context_.transport.Call(
      {.to = info->internode, .verb = verb, .body = std::move(body)}, context_.clock.Now() + time);
  if (!answer.ok()) {
    co_return absl::Status(answer.status().code(),
                           base::StrCat("node ", info->internode.ToString(), ": ",
                                        base::ToStd(answer.status().message())));
  }
  bytes += answer->size();
  totals->bytes_moved += bytes;
  moved_bytes_.Add(bytes);
  co_return answer;
}

absl::Status Initiator::CheckReplicas(const ring::ClusterState& state, const Group& group,
                                      bool heals) const {
  for (const ring::NodeId& node : group.replicas) {
    if (node == context_.self || context_.liveness.IsAlive(node) ||
        ((heals || group.changing) && context_.is_lost(node)) ||
        context_.faults.Has("horizon_early")) {
      continue;
    }
    return absl::UnavailableError(base::StrCat("repair needs all replicas, and node ",
                                               state.Find(node)->internode.ToString(), " is down"));
  }
  return absl::OkStatus();
}

base::Task<absl::Status> Initiator::RepairSome(data::TableId table, Mode mode, TokenSet* tokens,
                                               Totals* totals) {
  const uint64_t table_bytes = participant_.BytesOfAllTokens(table);
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const auto schema = state->schema().FindTable(table);
  if (schema == nullptr) co_return absl::NotFoundError("the table was dropped or truncated");
  const auto groups = ledger_.Groups(*state, schema->keyspace);
  const auto group = std::ranges::find_if(*groups, [tokens](const Group& each) {
    return !replica::Common(each.tokens, *tokens).empty();
  });
  ring::ReplicaSet replicas = group == groups->end() ? ring::ReplicaSet() : group->replicas;
  if (!replicas.empty()) THOLOS_CO_RETURN_IF_ERROR(CheckReplicas(*state, *group, mode.heals));
  // After the switch of a ring change, the pending replicas are the old ones, which still have everything.
  if (!replicas.empty() && mode.heals && state->transition().switched &&
      group->Has(context_.self)) {
    replicas.insert(replicas.end(), group->pending.begin(), group->pending.end());
    std::ranges::sort(replicas);
  }
  std::erase_if(replicas, [this](const ring::NodeId& node) {
    return node != context_.self && !context_.liveness.IsAlive(node);
  });
  if (replicas.empty()) {
    *tokens = group == groups->end() ? TokenSet() : replica::Minus(*tokens, group->tokens);
    co_return absl::OkStatus();
  }

  Step begin{.session = ++last_session_,
             .initiator = context_.self,
             .table = table,
             .ring_epoch = state->transition().epoch,
             .mode = mode,
             .tokens = replica::Common(group->tokens, *tokens)};
  if (!group->Has(context_.self)) {
    begin.kind = Step::Kind::kRun;
    begin.target = replicas.front();
    THOLOS_CO_ASSIGN_OR_RETURN(const Reply reply, co_await Ask(begin.target, begin, totals));
    *totals += reply.totals;
    *tokens = replica::Minus(*tokens, replica::Minus(begin.tokens, reply.tokens));
    co_return absl::OkStatus();
  }
  uint64_t session_bytes = context_.options.session_bytes;
  if (mode.bytes_per_second != 0)
    session_bytes =
        std::min(session_bytes / kSessionSeconds, mode.bytes_per_second) * kSessionSeconds;
  begin.tokens = FirstTokens(
      begin.tokens, static_cast<double>(session_bytes) / static_cast<double>(table_bytes + 1));
  const absl::Status status = co_await RunPass(*schema, CareOf(*state, *schema), *group,
                                               std::move(replicas), begin, totals);
  if (status.ok()) {
    passes_.Add();
    *tokens = replica::Minus(*tokens, begin.tokens);
  } else if (!absl::IsAborted(status)) {
    failed_passes_.Add();
  }
  co_return status;
}

base::Task<absl::StatusOr<std::string>> Initiator::Answer(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(Step step, DecodeStep(message.body));
  Reply reply;
  if (step.kind != Step::Kind::kRun) {
    THOLOS_CO_ASSIGN_OR_RETURN(reply, co_await participant_.Handle(std::move(step)));
    co_return Encode(reply);
  }
  // With the same ring this node holds the tokens, so the request is never passed on in a circle.
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  if (step.target != context_.self || step.ring_epoch != state->transition().epoch ||
      state->epoch() < message.epoch) {
    co_return absl::AbortedError("the ring has changed");
  }
  reply.tokens = std::move(step.tokens);
  THOLOS_CO_RETURN_IF_ERROR(
      co_await RepairSome(step.table, step.mode, &reply.tokens, &reply.totals));
  co_return Encode(reply);
}

}  // namespace tholos::repair
