#include "client/call.h"

#include <algorithm>
#include <utility>

#include "absl/hash/hash.h"
#include "base/error_cause.h"
#include "base/errors.h"
#include "base/strings.h"
#include "client/messages.h"

namespace tholos::client {

namespace pb = ::tholos::v1;

namespace {

// Beyond a call's deadline: for the server's own answer, which knows more, to arrive.
constexpr absl::Duration kGrace = absl::Milliseconds(50);
// A node that forgets a statement as often as it is told has too little room for it.
constexpr int kPreparedAgainMax = 4;

}  // namespace

SharedPrepares::Role SharedPrepares::Join(const Key& key, base::Deadline deadline,
                                          std::shared_ptr<Call> call) {
  const base::MutexLock lock(&mutex_);
  const auto [entry, is_new] = waiting_.try_emplace(key, deadline);
  if (is_new) return Role::kPrepares;
  if (deadline < entry->second.deadline) return Role::kAlone;
  entry->second.calls.push_back(std::move(call));
  return Role::kWaits;
}

std::vector<std::shared_ptr<Call>> SharedPrepares::End(const Key& key) {
  const base::MutexLock lock(&mutex_);
  return std::move(waiting_.extract(key).mapped().calls);
}

Call::Call(CallContext& context, CallRequest request, Done done)
    : context_(context),
      request_(std::move(request)),
      done_(std::move(done)),
      parts_(request_.statements.size()) {}

bool Call::Uses(size_t part) const {
  const Statement& statement = request_.statements[part];
  // Only a prepared statement tells whether it may be repeated.
  return request_.prepare_only || request_.attempt > 1 || !statement.values.empty() ||
         !statement.named.empty();
}

void Call::Start(CallContext& context, CallRequest request, Done done) {
  std::shared_ptr<Call> call(new Call(context, std::move(request), std::move(done)));
  context.budget.Earn();
  call->FindPrepared();
  if (!call->to_prepare_.empty()) {
    SharedPrepares::Key key(call->request_.keyspace,
                            call->request_.statements[call->to_prepare_.back()].text);
    const SharedPrepares::Role role = context.preparing.Join(key, call->request_.deadline, call);
    if (role == SharedPrepares::Role::kWaits) return;
    if (role == SharedPrepares::Role::kPrepares) call->prepares_for_others_ = std::move(key);
    // Another call may have prepared it since the first lookup.
    call->FindPrepared();
    if (call->to_prepare_.empty()) call->ResumeWaiting();
  }
  call->Step();
}

void Call::FindPrepared() {
  to_prepare_.clear();
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (!Uses(i)) continue;
    parts_[i].prepared = context_.prepared.Find(request_.keyspace, request_.statements[i].text);
    if (parts_[i].prepared == nullptr) to_prepare_.push_back(i);
  }
}

// If the statement was not prepared, each of them tries by itself.
void Call::ResumeWaiting() {
  const std::optional<SharedPrepares::Key> key = std::exchange(prepares_for_others_, std::nullopt);
  if (!key.has_value()) return;
  for (const std::shared_ptr<Call>& call : context_.preparing.End(*key)) {
    call->FindPrepared();
    call->Step();
  }
}

void Call::Step() {
  if (context_.timers.Now() >= request_.deadline) {
    return Fail(!last_.ok() ? last_
                            : absl::DeadlineExceededError("the deadline passed before anything was "
                                                          "sent"));
  }
  if (owes_budget_ && !context_.budget.Spend(context_.timers.Now()))
    return StepAfter(absl::Milliseconds(500) * (0.5 + 0.5 * Chance()));
  has_spent_ |= std::exchange(owes_budget_, false);
  if (to_prepare_.empty() && !bound_ && !BindOrPrepare()) return;
  if (to_prepare_.empty() && !MayRepeat()) return Fail(uncertain_);
  if (pinned_.has_value()) return Send(*pinned_);
  const Part& first = parts_[0];
  const std::string_view keyspace =
      bound_ && first.prepared != nullptr ? std::string_view(first.prepared->keyspace) : "";
  const std::optional<data::Token> token = bound_ ? first.bound.token : std::nullopt;
  auto target = context_.cluster.Pick(keyspace, token, tried_);
  if (!target.has_value() && !tried_.empty()) {
    // The same ones once more, but not at once.
    tried_.clear();
    if (!paused_) return Later();
    target = context_.cluster.Pick(keyspace, token, tried_);
  }
  if (target.has_value()) return Send(*std::move(target));
  context_.cluster.LookSoon();
  if (++tries_ >= context_.tries_max && !request_.persists)
    return Fail(context_.cluster.NobodyLeft());
  if (last_.ok()) last_ = context_.cluster.NobodyLeft();
  Later();
}

bool Call::MayRepeat() const {
  constexpr uint32_t kAttemptsMax = 32;
  return request_.attempt <= 1 ||
         (request_.attempt <= kAttemptsMax && std::ranges::all_of(parts_, [](const Part& part) {
            return part.prepared->applies_once;
          }));
}

// True: bound, or there is something to prepare. False: the call has ended. A value that does not
// fit what was prepared some time ago may fit the table that has taken its place.
bool Call::BindOrPrepare() {
  if (request_.prepare_only) {
    Finish(Result());
    return false;
  }
  absl::Status status = Bind();
  if (status.ok()) return true;
  if (!fresh_) PrepareAll();
  if (!to_prepare_.empty()) return true;
  Fail(std::move(status));
  return false;
}

absl::Status Call::Bind() {
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (parts_[i].prepared == nullptr) continue;
    auto bound = BindValues(*parts_[i].prepared, request_.statements[i]);
    if (!bound.ok()) {
      if (!request_.batch.has_value()) return bound.status();
      return base::InvalidRequest(
          base::StrCat("statement ", i + 1, ": ", base::ToStd(bound.status().message())));
    }
    parts_[i].bound = *std::move(bound);
  }
  bound_ = true;
  return absl::OkStatus();
}

void Call::Send(Cluster::Target target) {
  pb::SessionCall call = !to_prepare_.empty() ? MakePrepare(request_.statements[to_prepare_.back()])
                         : request_.batch.has_value() ? MakeBatch()
                                                      : MakeExecute();
  absl::Duration left = request_.deadline - context_.timers.Now();
  // A write leaves time for another attempt.
  if (request_.attempt > 0 && !without_id_)
    left = std::min(left, std::max(left / 2, absl::Seconds(2)));
  call.set_timeout_ms(
      static_cast<uint32_t>(std::clamp<int64_t>(absl::ToInt64Milliseconds(left), 1, UINT32_MAX)));
  if (to_prepare_.empty()) {
    ++tries_;
    context_.tries.fetch_add(1, std::memory_order_relaxed);
    if (target.replica) context_.to_replica.fetch_add(1, std::memory_order_relaxed);
  } else {
    context_.prepares.fetch_add(1, std::memory_order_relaxed);
  }
  paused_ = false;
  target_ = std::move(target);
  // The session may be another's by the time it calls back.
  const std::shared_ptr<Session> session = target_->session;
  session->Submit(std::move(call), request_.deadline + kGrace,
                  [self = shared_from_this()](pb::SessionAnswer* answer, const Failure& failure) {
                    self->OnAnswer(answer, failure);
                  });
}

template <typename Request>
void Call::SetRequestId(Request* message) const {
  if (without_id_) return;
  message->set_request_id(request_.request_id);
  message->set_attempt(request_.attempt);
  message->set_request_time(request_.request_time);
  if (request_.consistency == Consistency::kLocalQuorum ||
      request_.consistency == Consistency::kLocalOne)
    message->set_datacenter(context_.cluster.datacenter());
}

pb::SessionCall Call::MakePrepare(const Statement& statement) const {
  pb::SessionCall call;
  call.mutable_prepare()->set_query(statement.text);
  call.mutable_prepare()->set_keyspace(request_.keyspace);
  return call;
}

pb::SessionCall Call::MakeExecute() const {
  const Statement& statement = request_.statements[0];
  const Part& part = parts_[0];
  pb::SessionCall call;
  pb::ExecuteRequest& execute = *call.mutable_execute();
  if (part.prepared != nullptr) {
    execute.set_prepared_id(part.prepared->id);
    execute.set_raw_values(part.bound.raw_values);
    execute.set_parameters_id(part.prepared->parameters_id);
    execute.set_result_id(part.prepared->result_id);
  } else {
    execute.set_query(statement.text);
  }
  execute.set_keyspace(request_.keyspace);
  execute.set_consistency(ToMessage(request_.consistency));
  execute.set_serial_consistency(ToMessage(request_.serial_consistency));
  SetRequestId(&execute);
  execute.set_page_size(statement.page_size);
  execute.set_paging_state(statement.paging_state);
  if (request_.timestamp.has_value()) execute.set_timestamp(*request_.timestamp);
  execute.set_row_format(pb::ROW_FORMAT_RAW);
  execute.set_tracing(request_.tracing);
  return call;
}

pb::SessionCall Call::MakeBatch() const {
  pb::SessionCall call;
  pb::BatchRequest& batch = *call.mutable_batch();
  batch.set_kind(ToMessage(*request_.batch));
  batch.set_keyspace(request_.keyspace);
  batch.set_consistency(ToMessage(request_.consistency));
  batch.set_serial_consistency(ToMessage(request_.serial_consistency));
  SetRequestId(&batch);
  if (request_.timestamp.has_value()) batch.set_timestamp(*request_.timestamp);
  batch.set_tracing(request_.tracing);
  for (size_t i = 0; i < parts_.size(); ++i) {
    pb::BatchStatement* statement = batch.add_statements();
    if (parts_[i].prepared != nullptr) {
      statement->set_prepared_id(parts_[i].prepared->id);
      statement->set_raw_values(parts_[i].bound.raw_values);
      statement->set_parameters_id(parts_[i].prepared->parameters_id);
    } else {
      statement->set_query(request_.statements[i].text);
    }
  }
  return call;
}

void Call::OnAnswer(pb::SessionAnswer* answer, const Failure& failure) {
  if (answer == nullptr) return OnFailure(failure);
  if (answer->has_error()) return OnFailure({StatusFrom(answer->error())});
  if (!to_prepare_.empty() && answer->has_prepare()) return OnPrepared(*answer->mutable_prepare());
  if (to_prepare_.empty() && answer->has_execute()) return OnResult(answer->mutable_execute());
  OnFailure({absl::DataLossError("the node's answer is of another kind than the call")});
}

void Call::OnPrepared(pb::PrepareResponse& response) {
  auto prepared = PreparedFrom(response);
  if (!prepared.ok()) return Finish(prepared.status());
  // The same text may stand in a batch many times.
  const std::string& text = request_.statements[to_prepare_.back()].text;
  context_.prepared.Put(request_.keyspace, text, *prepared);
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (Uses(i) && request_.statements[i].text == text) parts_[i].prepared = *prepared;
  }
  std::erase_if(to_prepare_, [&](size_t i) { return request_.statements[i].text == text; });
  bound_ = false;
  fresh_ = true;
  ResumeWaiting();
  Step();
}

void Call::OnResult(pb::ExecuteResponse* response) {
  Part& part = parts_[0];
  std::shared_ptr<const Prepared> prepared = part.prepared;
  auto result = ResultFrom(response, &prepared);
  if (!result.ok()) return Finish(result.status());
  if (prepared != part.prepared)
    context_.prepared.Put(request_.keyspace, request_.statements[0].text, std::move(prepared));
  if (result->schema_change.has_value()) context_.cluster.LookSoon();
  if (has_spent_) context_.budget.Refund();
  result->node = target_->connection->address();
  Finish(std::move(result));
}

void Call::OnFailure(const Failure& failure) {
  // What is only being prepared may be prepared again.
  const bool preparing = !to_prepare_.empty();
  last_ = failure.status;
  // A stream keeps the password that it was opened with, and is replaced after this error.
  if (context_.password_changes && absl::IsUnauthenticated(failure.status)) {
    pinned_.reset();
    if (!std::exchange(logged_in_again_, true)) return StepAfter(absl::Milliseconds(250));
  }
  if (base::CauseOf(failure.status) == base::ErrorCause::kRequestId && uncertain_.ok() &&
      !without_id_) {
    without_id_ = true;
    return Step();
  }
  const Decision decision = Decide(failure, (request_.idempotent && !without_id_) || preparing);
  if (!preparing && decision.next != Next::kPrepare) without_id_ = false;
  if (!preparing && Decide(failure, false).next == Next::kFail) {
    // A refusal does not undo the doubt about an earlier try.
    if (uncertain_.ok() || decision.next != Next::kFail) uncertain_ = failure.status;
    if (request_.attempt > 0) ++request_.attempt;
    for (size_t i = 0; i < parts_.size(); ++i) {
      if (Uses(i) && parts_[i].prepared == nullptr) to_prepare_.push_back(i);
    }
  }
  if (decision.next == Next::kPrepare) return PrepareAgain(failure.status);
  if (decision.next == Next::kFail) return Fail(failure.status);
  if (decision.next != Next::kLater) tried_.push_back(target_->connection);
  pinned_.reset();
  if (request_.persists && decision.charged) {
    owes_budget_ = true;
    // The last try comes shortly before the deadline.
    const absl::Duration spare =
        request_.deadline - context_.timers.Now() - absl::Milliseconds(500);
    const absl::Duration pause = PauseAfterError(++errors_, Chance());
    return StepAfter(spare > absl::ZeroDuration() ? std::min(pause, spare) : pause);
  }
  const bool exhausted =
      tries_ >= context_.tries_max || (decision.charged && !context_.budget.Spend());
  if (exhausted && !request_.persists) return Fail(failure.status);
  // Nodes that were not reached are no tries: they leave themselves out.
  if (preparing && failure.sent) ++tries_;
  decision.next != Next::kOther || exhausted ? Later() : Step();
}

void Call::PrepareAgain(const absl::Status& status) {
  if (++prepared_again_ > kPreparedAgainMax) return Fail(status);
  const auto error = base::GetRequestError(status);
  const auto is_it = [&](size_t i) {
    return parts_[i].prepared != nullptr && parts_[i].prepared->id == error->name;
  };
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (is_it(i)) to_prepare_.push_back(i);
  }
  // The server does not say which.
  if (to_prepare_.empty()) PrepareAll();
  if (to_prepare_.empty()) return Fail(status);
  --tries_;  // nothing was done
  pinned_ = target_;
  Step();
}

void Call::PrepareAll() {
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (parts_[i].prepared != nullptr) to_prepare_.push_back(i);
  }
}

double Call::Chance() const {
  return static_cast<double>(absl::HashOf(this, tries_) % 1024) / 1024;
}

void Call::Later() { StepAfter(PauseBefore(tries_, Chance())); }

void Call::StepAfter(absl::Duration pause) {
  context_.timers.At(std::min(request_.deadline, context_.timers.Now() + pause),
                     [self = shared_from_this()] {
                       self->paused_ = true;
                       self->Step();
                     });
}

void Call::Fail(absl::Status status) {
  const bool nothing_applied = absl::IsUnavailable(status) || absl::IsResourceExhausted(status) ||
                               absl::IsNotFound(status) || absl::IsInvalidArgument(status) ||
                               absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status);
  Finish(nothing_applied && !uncertain_.ok() ? uncertain_ : status);
}

void Call::Finish(absl::StatusOr<Result> result) {
  ResumeWaiting();
  std::exchange(done_, nullptr)(std::move(result));
}

}  // namespace tholos::client
