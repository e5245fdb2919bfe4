#include "cql/statements/batch.h"

#include <algorithm>
#include <memory>

#include "base/status_macros.h"
#include "cql/analysis/timeout.h"
#include "cql/statements/options.h"
#include "cql/statements/statements.h"
#include "cql/statements/write_plan.h"

namespace tholos::cql {
namespace {

// A batch of several tables has no key to be routed by.
KeyMarkers KeyMarkersOf(const std::vector<PlanPtr>& plans) {
  if (plans.empty()) return {};
  KeyMarkers markers = plans[0]->key_markers();
  for (const PlanPtr& plan : plans) {
    if (plan->write_plan()->table().id != plans[0]->write_plan()->table().id) return {};
    for (size_t i = 0; i < markers.size(); ++i) {
      markers[i] = std::max(markers[i], plan->key_markers()[i]);
    }
  }
  return markers;
}

class BatchPlan final : public Plan {
 public:
  BatchPlan(BatchType type, std::vector<PlanPtr> plans, std::optional<Operand> timestamp,
            std::optional<ConditionalAnswer> answer)
      : type_(type),
        plans_(std::move(plans)),
        timestamp_(std::move(timestamp)),
        answer_(std::move(answer)) {
    for (const PlanPtr& plan : plans_) {
      needs_.all.insert(needs_.all.end(), plan->needs().all.begin(), plan->needs().all.end());
    }
    // As in Cassandra, a marker that belongs to no table counts as one of another table.
    if (!timestamp_ || !timestamp_->marker()) key_markers_ = KeyMarkersOf(plans_);
  }

  base::Task<absl::Status> Execute(Request& request) const override {
    if (timestamp_) {
      THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<int64_t> given,
                                 TakeTimestamp(*timestamp_, request));
      if (given) request.timestamp = given;
    }
    request.one_timestamp = true;
    BatchWrite write(type_, plans_, answer_ ? &*answer_ : nullptr, request);
    for (const PlanPtr& plan : plans_) {
      THOLOS_CO_RETURN_IF_ERROR(co_await write.Add(*plan, request));
    }
    co_return co_await write.Write(request);
  }
  std::string_view kind() const override { return "batch"; }
  bool is_transactional() const override {
    return std::ranges::any_of(plans_, &Plan::is_transactional);
  }
  bool is_decided() const override { return std::ranges::any_of(plans_, &Plan::is_decided); }
  bool applies_once() const override { return std::ranges::all_of(plans_, &Plan::applies_once); }
  const auth::Needs& needs() const override { return needs_; }

 private:
  const BatchType type_;
  const std::vector<PlanPtr> plans_;
  const std::optional<Operand> timestamp_;
  const std::optional<ConditionalAnswer> answer_;
  auth::Needs needs_;  // those of all its statements
};

}  // namespace

absl::StatusOr<std::optional<ConditionalAnswer>> AnswerOfBatch(const std::vector<PlanPtr>& plans,
                                                               bool has_timestamp) {
  std::vector<const WritePlan*> writes;
  bool conditional = false;
  for (const PlanPtr& plan : plans) {
    const WritePlan* write = plan->write_plan();
    if (write == nullptr) continue;
    conditional = conditional || !write->conditions().empty();
    writes.push_back(write);
  }
  if (!conditional) return std::optional<ConditionalAnswer>();
  if (has_timestamp || std::ranges::any_of(writes, &WritePlan::has_timestamp)) {
    return base::InvalidRequest("Cannot provide custom timestamp for conditional BATCH");
  }
  for (const WritePlan* write : writes) {
    if (write->table().id == writes.front()->table().id) continue;
    return base::InvalidRequest("Batch with conditions cannot span multiple tables");
  }
  return std::optional<ConditionalAnswer>(std::in_place, writes, /*in_batch=*/true);
}

BatchWrite::BatchWrite(BatchType type, const std::vector<PlanPtr>& plans,
                       const ConditionalAnswer* answer, Request& request)
    : type_(type) {
  if (answer != nullptr) conditional_.emplace(*answer);
  if (request.repeatable.has_value() && std::ranges::any_of(plans, [](const PlanPtr& plan) {
        return plan->write_plan() != nullptr && plan->write_plan()->needs_read();
      }))
    request.repeatable.reset();
  for (const PlanPtr& plan : plans) {
    const WritePlan* write = plan->write_plan();
    if (answer != nullptr || write == nullptr) continue;
    request.effects.idempotent &= write->IsIdempotent(request);
    request.effects.id_is_optional |= write->counts() && request.has_request_time;
    if (!ordered_.has_value() && write->NeedsOrder(request))
      ordered_.emplace(std::ranges::any_of(plans, &Plan::is_transactional));
  }
}

void BatchKinds::Add(const Plan& plan) {
  const WritePlan* write = plan.write_plan();
  if (write != nullptr) (write->counts() ? counters : others) = true;
}

absl::Status BatchKinds::Check(BatchType type) const {
  if (type == BatchType::kCounter && others) {
    return base::InvalidRequest("Cannot include non-counter statement in a counter batch");
  }
  if (counters && others) {
    return base::InvalidRequest("Counter and non-counter mutations cannot exist in the same batch");
  }
  if (type == BatchType::kLogged && counters) {
    return base::InvalidRequest("Cannot include a counter statement in a logged batch");
  }
  return absl::OkStatus();
}

base::Task<absl::Status> BatchWrite::Add(const Plan& plan, Request& request) {
  const WritePlan* write = plan.write_plan();
  if (write == nullptr) {
    co_return base::InvalidRequest(
        "Invalid statement in batch: only UPDATE, INSERT and DELETE statements are allowed.");
  }
  if (++added_ % kStatementsBetweenChecks == 0) co_await base::YieldIfDue();
  kinds_.Add(plan);
  THOLOS_CO_RETURN_IF_ERROR(kinds_.Check(type_));
  if (conditional_) co_return conditional_->Add(*write, request);
  if (ordered_) co_return ordered_->Add(*write, request);
  if (write->counts() && buffers_.mutations.size() == 0) request.timestamp.reset();
  const uint32_t increments = request.increments;
  const uint64_t additions = buffers_.mutations.additions();
  if (write->may_wait()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await write->ReadAndAddMutations(request, buffers_));
  } else {
    THOLOS_CO_RETURN_IF_ERROR(write->AddMutations(request, buffers_));
  }
  // Repeated, it would undo what was counted since.
  if (write->counts() && request.id.has_value() && request.increments == increments &&
      buffers_.mutations.additions() != additions) {
    co_return base::InvalidRequest(
        "A counter batch with a request id cannot include deletions: send them by themselves");
  }
  plain_.NoteAdded(*write);
  co_return absl::OkStatus();
}

base::Task<absl::Status> BatchWrite::Count(Request& request) {
  std::vector<base::Task<absl::Status>> counting;
  for (const data::EncodedMutation& mutation : plain_.mutations()) {
    counting.push_back(
        request.services->coordinator.Count(mutation.Decode(), request.id, request.routing));
  }
  co_return co_await JoinWrites(std::move(counting), request);
}

base::Task<absl::Status> BatchWrite::Write(Request& request) {
  if (conditional_) co_return co_await conditional_->Run(request);
  if (ordered_) co_return co_await ordered_->Run(request);
  THOLOS_CO_RETURN_IF_ERROR(plain_.Finish(request));
  if (plain_.empty()) co_return absl::OkStatus();
  request.effects.sent =
      kinds_.counters ? coordinator::WriteType::kCounter : coordinator::WriteType::kSimple;
  if (kinds_.counters) co_return co_await Count(request);
  co_return co_await plain_.Write(*request.services, request.routing);
}

absl::StatusOr<PlanPtr> Analyze(const BatchStatement& statement, AnalysisContext* context) {
  THOLOS_RETURN_IF_ERROR(AnalyzeTimeout(statement.parameters.timeout, {}, context));
  if (statement.parameters.ttl) {
    return ErrorAt(statement.position, "Global TTL on the BATCH statement is not supported.");
  }
  if (statement.modifications.size() > context->limits.batch_statements_max) {
    return ErrorAt(statement.position, "a batch of ", statement.modifications.size(),
                   " statements, the limit is ", context->limits.batch_statements_max);
  }
  std::optional<Operand> timestamp;
  if (statement.parameters.timestamp) {
    if (statement.type == BatchType::kCounter) {
      return ErrorAt(statement.position, "Cannot provide custom timestamp for counter BATCH");
    }
    const Receiver receiver{data::DataType(data::TypeId::kBigint), "[timestamp]", "", ""};
    THOLOS_ASSIGN_OR_RETURN(timestamp,
                            Operand::Analyze(*statement.parameters.timestamp, receiver, context));
  }
  std::vector<PlanPtr> plans;
  BatchKinds kinds;
  for (const BatchStatement::Modification& modification : statement.modifications) {
    THOLOS_RETURN_IF_ERROR(context->CheckPlanBytes());
    THOLOS_ASSIGN_OR_RETURN(
        PlanPtr plan, std::visit([&](const auto& m) { return Analyze(m, context); }, modification));
    if (timestamp && plan->write_plan()->has_timestamp()) {
      return ErrorAt(statement.position,
                     "Timestamp must be set either on BATCH or individual statements");
    }
    if (timestamp && plan->write_plan()->is_ordered())
      return ErrorAt(statement.position, OrderedWrite::kNoTimestamp);
    kinds.Add(*plan);
    plans.push_back(std::move(plan));
  }
  if (timestamp && kinds.counters) {
    return ErrorAt(statement.position,
                   "Cannot provide custom timestamp for a BATCH containing counters");
  }
  if (const absl::Status status = kinds.Check(statement.type); !status.ok()) {
    return ErrorOfAt(statement.position, status);
  }
  THOLOS_ASSIGN_OR_RETURN(std::optional<ConditionalAnswer> answer,
                          AnswerOfBatch(plans, timestamp.has_value()));
  return PlanPtr(std::make_shared<BatchPlan>(statement.type, std::move(plans), std::move(timestamp),
                                             std::move(answer)));
}

}  // namespace tholos::cql
