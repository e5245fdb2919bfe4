#include "cql/forwarder.h"

#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/error_cause.h"
#include "base/status_macros.h"
#include "coordinator/decide/common.h"
#include "coordinator/decide/proposer.h"
#include "coordinator/generations.h"
#include "coordinator/trace.h"
#include "cql/binding.h"
#include "cql/planner.h"
#include "cql/rows.h"
#include "cql/statements/batch.h"
#include "replica/request_notes.h"

namespace tholos::cql {
namespace {

using coordinator::Forwarding;

constexpr size_t kForwardedValueBytesMax = 64 << 10;
constexpr size_t kForwardBytesMax = 256 << 10;
constexpr size_t kServedForwardsMax = 4096;
// A silent proposer gets four times as long as replies have lately taken, and leaves a third of the request's time for the second run.
constexpr absl::Duration kForwardWaitMin = absl::Milliseconds(500);
constexpr absl::Duration kForwardWaitMax = absl::Seconds(2);

// Only the front end of the first node can reserve memory for a large result.
class SmallResults final : public ResultReceiver {
 public:
  absl::Status Reserve(size_t /*bytes*/) override {
    return base::Overloaded("the result is too large to be passed on");
  }
};

bool MayHaveApplied(const ForwardReply& reply) {
  return reply.has_effect || coordinator::MayBeApplied(reply.status);
}

bool IsSick(const absl::StatusOr<ForwardReply>& reply) {
  return !reply.ok() || absl::IsUnavailable(reply->status) ||
         base::CauseOf(reply->status) == base::ErrorCause::kStopping;
}

}  // namespace

ForwardOffer::ForwardOffer(Request& request)
    : request_(request), message_{.timestamp = request.timestamp} {
  request.forwarding = &forwarding_;
}

void ForwardOffer::KeepValues() {
  for (const BoundValue& bound : request_.values)
    bytes_ += sizeof(int32_t) + (bound.value.has_value() ? bound.value->size() : 0);
  if (bytes_ > kForwardedValueBytesMax) {
    request_.forwarding = nullptr;
  } else {
    std::vector<BoundValue>& kept = message_.statements.emplace_back().values;
    kept.reserve(request_.values.size());
    for (const BoundValue& bound : request_.values) kept.push_back({bound.value, bound.unset});
  }
}

Forwarder::Forwarder(const QueryProcessorDeps& deps, ProcessorShard& shard, Processor& processor,
                     int index)
    : deps_(deps),
      shard_(shard),
      processor_(processor),
      forwarded_(deps.metrics.AddCounter("tholos_cql_forwards_total",
                                         "Statements sent to the proposer of a popular partition.",
                                         {{"shard", base::StrCat(index)}})),
      run_again_(deps.metrics.AddCounter(
          "tholos_cql_forwards_run_again_total",
          "Forwarded statements that got no final reply, and ran on their first node.",
          {{"shard", base::StrCat(index)}})) {}

base::Task<absl::Status> Forwarder::Execute(const PlanPtr& plan, Describe describe,
                                            Request& request) {
  ForwardOffer offer(request);
  offer.KeepValues();
  const absl::Status status = co_await plan->Execute(request);
  if (status.ok() || status != Forwarding::Redirect()) co_return status;
  co_return co_await Forward({&plan, 1}, std::nullopt, std::move(describe), offer);
}

base::Task<absl::Status> Forwarder::Forward(std::span<const PlanPtr> plans,
                                            std::optional<BatchType> batch, Describe describe,
                                            ForwardOffer& offer) {
  Request& request = offer.request_;
  const Forwarding::Target& target = offer.forwarding_.target;
  ForwardMessage& message = offer.message_;
  THOLOS_CHECK(!request.effects.possible && message.statements.size() == plans.size());
  for (size_t i = 0; i < plans.size(); ++i) {
    describe(i, &message.statements[i]);
    message.statements[i].keyspace = plans[i]->session_keyspace();
  }
  message.schema_digest = request.state->schema().digest();
  message.batch = batch;
  message.who = request.who;
  message.consistency = request.routing.consistency;
  message.serial = request.serial_consistency;
  message.now_seconds = request.now_seconds;
  message.id = request.id;
  message.connection_note = request.connection_note;
  message.attempt = request.attempt;
  message.returns_writes = target.returns_writes;
  if (target.node != deps_.local_node)
    message.note = replica::ForwardId(base::Uuid::Random(shard_.services.random));
  if (request.routing.trace != nullptr)
    request.routing.trace->Add("forwarding to the proposer of a popular partition, node " +
                               target.node.ToString());

  forwarded_.Add();
  const base::MonotonicTime began = deps_.clock.Now();
  absl::StatusOr<ForwardReply> reply = co_await Send(message, target);
  if (reply.ok() && reply->is_final) {
    if (reply->has_waited)
      target.left->popular().NoteConflict(target.token, deps_.clock.Now() - began);
    co_return co_await Accept(*std::move(reply), *plans.front(), target, request);
  }
  if (message.note.has_value() && IsSick(reply)) target.left->popular().Avoid(target.node);
  if (request.routing.trace != nullptr)
    request.routing.trace->Add("the proposer has not decided it: running it here");
  run_again_.Add();
  if (reply.ok() && !MayHaveApplied(*reply)) message.note.reset();
  co_return co_await RunAgain(plans, offer);
}

base::Task<absl::StatusOr<ForwardReply>> Forwarder::Send(const ForwardMessage& message,
                                                         const Forwarding::Target& target) {
  std::string bytes = Encode(message);
  if (bytes.size() > kForwardBytesMax) co_return ForwardReply();
  const base::MonotonicTime now = deps_.clock.Now();
  const absl::Duration wait =
      std::min((target.deadline - now) * 2 / 3,
               std::clamp(4 * reply_time_, kForwardWaitMin, kForwardWaitMax));
  base::Task<absl::StatusOr<std::string>> call =
      target.node == deps_.local_node
          ? base::RunOn(deps_.executor.shard(deps_.executor.sharding().ShardOf(target.token)),
                        processor_.ServeForward(std::move(bytes), target.deadline))
          : deps_.forward(target.node, target.token, std::move(bytes), now + wait);
  const absl::StatusOr<std::string> answer = co_await std::move(call);
  if (message.note.has_value())
    reply_time_ = std::max(deps_.clock.Now() - now, reply_time_ * 3 / 4);
  if (!answer.ok()) co_return answer.status();
  co_return DecodeForwardReply(*answer);
}

base::Task<absl::Status> Forwarder::Accept(ForwardReply reply, const Plan& plan,
                                           const coordinator::Forwarding::Target& target,
                                           Request& request) {
  request.effects = {.sent = coordinator::WriteType::kCas, .possible = reply.has_effect};
  if (!reply.status.ok()) co_return reply.status;
  request.result.warnings = std::move(reply.warnings);
  if (std::optional<RowsResult>& rows = reply.rows; rows.has_value()) {
    if (rows->columns == nullptr) rows->columns = plan.shared_result_columns();
    if (!IsWellFormed(*rows))
      co_return coordinator::OutcomeUnknown(request.serial_consistency,
                                            "the proposer's result is malformed");
    request.result.result = *std::move(rows);
  }
  coordinator::RequestOptions options = request.routing;
  options.deadline = target.deadline;
  std::vector<base::Task<absl::Status>> writes;
  writes.reserve(reply.writes.size());
  for (data::Mutation& write : reply.writes)
    writes.push_back(
        target.left->WriteReturned(std::move(write), request.serial_consistency, options));
  const std::vector<absl::Status> written = co_await base::WhenAll(std::move(writes));
  for (const absl::Status& status : written)
    if (!status.ok()) co_return status;
  co_return absl::OkStatus();
}

base::Task<absl::Status> Forwarder::RunAgain(std::span<const PlanPtr> plans, ForwardOffer& offer) {
  Request& first = offer.request_;
  Forwarding forwarding{.is_first_run = false};
  if (const auto& note = offer.message_.note) forwarding.note = {.id = *note, .is_lost = true};
  Request second{.services = first.services,
                 .state = first.state,
                 .routing = first.routing,
                 .forwarding = &forwarding,
                 .receiver = first.receiver,
                 .memory = first.memory};
  second.routing.deadline = offer.forwarding_.target.deadline;
  const absl::Status status = co_await Run(plans, offer.message_, second);
  first.result = std::move(second.result);
  first.effects = second.effects;
  if (status.ok() || !forwarding.note.has_value() || forwarding.is_noted ||
      deps_.faults.Has("lost_forward_not_applied"))
    co_return status;
  first.effects.sent = coordinator::WriteType::kCas;
  co_return coordinator::OutcomeUnknown(
      first.serial_consistency,
      base::StrCat("the statement went to the proposer of a popular partition, and its outcome is "
                   "not known: ",
                   status.message()));
}

base::Task<absl::StatusOr<std::string>> Forwarder::Serve(std::string bytes,
                                                         base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(ForwardMessage message, DecodeForwardMessage(bytes));
  if (message.note.has_value() && !IsNew(*message.note))
    co_return absl::AlreadyExistsError("the forwarded statement has come twice");
  SmallResults receiver;
  Forwarding forwarding{.is_first_run = false, .returns_writes = message.returns_writes};
  if (message.note.has_value()) forwarding.note = {.id = *message.note};
  Request request{
      .services = &shard_.services,
      .state = shard_.State(),
      .routing = {.consistency = message.returns_writes ? coordinator::ConsistencyLevel::kQuorum
                                                        : message.consistency,
                  .deadline = deadline},
      .forwarding = &forwarding,
      .receiver = &receiver};
  if (request.state->schema().digest() != message.schema_digest) co_return Encode(ForwardReply());
  const base::OwnerScope owner(message.who.is_node ? base::CurrentOwner()
                                                   : shard_.OwnerOf(message.who));
  std::vector<PlanPtr> plans;
  for (const ForwardedStatement& statement : message.statements) {
    absl::StatusOr<PlanPtr> plan = co_await PlanOf(statement, request);
    if (!plan.ok()) co_return Encode(ForwardReply{.status = plan.status()});
    plans.push_back(*std::move(plan));
  }
  if (std::ranges::none_of(plans, &Plan::is_decided))
    co_return absl::DataLossError("a forwarded statement must go through Paxos");
  request.routing.statement = plans.front()->text();

  ForwardReply reply{.status = co_await Run(plans, message, request)};
  if (auto* const rows = std::get_if<RowsResult>(&request.result.result);
      rows != nullptr && reply.status.ok()) {
    if (!request.effects.possible) reply.status = ReserveResult(&receiver, rows->rows.size());
    if (rows->columns == plans.front()->shared_result_columns()) rows->columns = nullptr;
    if (reply.status.ok()) reply.rows = std::move(*rows);
  }
  reply.has_waited = forwarding.has_waited;
  reply.has_effect = request.effects.possible;
  // Other refusals may be due to this node, and only the notes can settle an unknown outcome.
  reply.is_final = MayHaveApplied(reply)
                       ? reply.status.ok() || forwarding.is_noted || !message.note.has_value()
                       : reply.status.ok() || absl::IsInvalidArgument(reply.status);
  reply.warnings = std::move(request.result.warnings);
  reply.writes = std::move(forwarding.writes);
  co_return Encode(reply);
}

bool Forwarder::IsNew(const base::Uuid& forward) {
  if (!served_.insert(forward).second) return false;
  served_order_.push_back(forward);
  if (served_order_.size() > kServedForwardsMax) {
    served_.erase(served_order_.front());
    served_order_.pop_front();
  }
  return true;
}

base::Task<absl::StatusOr<PlanPtr>> Forwarder::PlanOf(const ForwardedStatement& statement,
                                                      Request& request) {
  if (!statement.id.empty()) {
    THOLOS_CO_ASSIGN_OR_RETURN(PlanPtr known, FindPlan(shard_, statement.id, 0, *request.state));
    if (known != nullptr) co_return known;
  }
  std::string type_revisions;
  THOLOS_CO_ASSIGN_OR_RETURN(PlanPtr plan,
                             co_await MakePlan(deps_, shard_,
                                               {statement.text, statement.keyspace, request.state,
                                                request.routing.deadline, &type_revisions},
                                               request.memory));
  plan->set_parameters_id(ParametersDigest(*plan));
  if (!statement.id.empty() &&
      statement.id == MakePreparedId(plan->session_keyspace(), statement.text, type_revisions))
    KeepPlan(deps_, shard_, statement.id, plan, *request.state);
  co_return plan;
}

base::Task<absl::Status> Forwarder::Run(std::span<const PlanPtr> plans, ForwardMessage& message,
                                        Request& request) {
  request.who = message.who;
  request.serial_consistency = message.serial;
  request.timestamp = message.timestamp;
  request.now_seconds = message.now_seconds;
  request.id = message.id;
  request.connection_note = message.connection_note;
  request.attempt = message.attempt;
  request.wall_micros = deps_.clock.WallMicros();
  const auto bind = [&](size_t i) {
    request.values = std::move(message.statements[i].values);
    return BindValues(plans[i]->parameters(), deps_.limits, &request.values);
  };
  if (!message.batch.has_value()) {
    THOLOS_CO_RETURN_IF_ERROR(bind(0));
    co_return co_await plans.front()->Execute(request);
  }
  const std::vector<PlanPtr> all(plans.begin(), plans.end());
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<ConditionalAnswer> answer,
                             AnswerOfBatch(all, /*has_timestamp=*/false));
  request.one_timestamp = true;
  BatchWrite write(*message.batch, all, answer.has_value() ? &*answer : nullptr, request);
  for (size_t i = 0; i < all.size(); ++i) {
    THOLOS_CO_RETURN_IF_ERROR(bind(i));
    THOLOS_CO_RETURN_IF_ERROR(co_await write.Add(*all[i], request));
  }
  co_return co_await write.Write(request);
}

}  // namespace tholos::cql
