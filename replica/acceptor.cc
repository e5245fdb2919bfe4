#include "replica/acceptor.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "replica/prepare_accept.h"
#include "rpc/verbs/datacenters.h"
#include "rpc/verbs/hold.h"
#include "rpc/verbs/prepare_accept.h"

namespace tholos::replica {
namespace {

Request RequestOf(const rpc::Incoming& incoming) {
  return {.deadline = incoming.deadline,
          .epoch = incoming.epoch,
          .from = &incoming.from,
          .local_serial = incoming.verb == rpc::kLocalPrepareVerb ||
                          incoming.verb == rpc::kLocalAcceptVerb ||
                          incoming.verb == rpc::kLocalPrepareAcceptVerb};
}

// A pending replica refuses to read, but its promise counts. Any other refusal goes to the proposer,
// which is behind: the ring has changed, or the table was truncated.
bool IsRefusalOfPendingReplica(const absl::Status& status, const Request& request) {
  const auto error = base::GetRequestError(status);
  return error.has_value() && error->kind == base::RequestErrorKind::kNotReplica &&
         error->epoch <= request.epoch;
}

}  // namespace

void Acceptor::RegisterWith(rpc::Transport& transport) {
  for (const rpc::Verb verb : {rpc::Verb::kPrepare, rpc::kLocalPrepareVerb})
    transport.Handle(verb,
                     [this](rpc::Incoming incoming) { return OnPrepare(std::move(incoming)); });
  for (const rpc::Verb verb : {rpc::Verb::kAccept, rpc::kLocalAcceptVerb})
    transport.Handle(verb,
                     [this](rpc::Incoming incoming) { return OnAccept(std::move(incoming)); });
  for (const rpc::Verb verb : {rpc::kPrepareAcceptVerb, rpc::kLocalPrepareAcceptVerb})
    transport.Handle(
        verb, [this](rpc::Incoming incoming) { return OnPrepareAccept(std::move(incoming)); });
  transport.Handle(rpc::kHoldVerb,
                   [this](rpc::Incoming incoming) { return OnHold(std::move(incoming)); });
}

int64_t Acceptor::ReadingSeconds(const Ballot& ballot) const {
  if (deps_.faults.Has("forgotten_means_unchosen")) return deps_.clock.WallSeconds();
  return std::max<int64_t>(1, std::min(deps_.clock.WallSeconds(), ballot.moment / 1'000'000));
}

int64_t Acceptor::WritingSeconds(const Ballot& ballot) const {
  return std::max(deps_.clock.WallSeconds(), ballot.moment / 1'000'000);
}

base::Task<absl::StatusOr<AcceptAnswer>> Acceptor::Hold(HoldMessage message) {
  const absl::Duration wait = holds_.Apply(message, deps_.clock.Now());
  if (wait > absl::ZeroDuration()) {
    co_await base::SleepFor(wait);
    holds_.Apply(message, deps_.clock.Now());
  }
  co_return AcceptAnswer{.accepted = true};
}

base::Task<absl::StatusOr<PrepareAnswer>> Acceptor::Prepare(const PrepareMessage& message,
                                                            Request request) {
  deps_.timestamps.ObserveBallot(message.place.table, message.place.key.token,
                                 message.ballot.moment);
  if (!IsReaders(message.ballot) && holds_.RefusesWriter(message.place, deps_.clock.Now()))
    co_return PrepareAnswer{.latest = message.ballot.moment};
  const int64_t now_seconds = ReadingSeconds(message.ballot);
  PrepareAnswer answer;
  bool promised_to_reader = false;
  const auto promise =
      [&](const data::ReadResult& found) -> absl::StatusOr<std::optional<data::Mutation>> {
    DecisionState state = DecisionOf(message.place, found, now_seconds);
    promises_.Found(message.place, state);
    const Verdict verdict = JudgePrepare(state, message.ballot);
    promised_to_reader = state.promised.moment == state.latest() && IsReaders(state.promised);
    answer = {.promised = verdict != Verdict::kRefused,
              .latest = state.latest(),
              .proposed = state.proposed,
              .proposal = std::move(state.proposal),
              .applied = AppliedOf(message.place, found, message.requests, now_seconds)};
    if (verdict != Verdict::kGranted || deps_.faults.Has("promises_forgotten")) return std::nullopt;
    return MakePromise(message.place, message.ballot, WritingSeconds(message.ballot));
  };
  absl::StatusOr<data::ReadResult> early;
  if (deps_.faults.Has("promise_after_rows"))
    early = co_await deps_.replica.Read(message.read, request);
  THOLOS_CO_RETURN_IF_ERROR(
      (co_await deps_.replica.Update(ReadDecision(message.place, message.requests, now_seconds),
                                     promise, request, Use::kWrite))
          .status());
  THOLOS_CO_RETURN_IF_ERROR(CheckRingUnchanged(request));
  if (!answer.promised) {
    // The lowest ballot only inspects (coordinator/decide/round.h).
    answer.promised = message.ballot.moment == data::kNoTimestamp && promised_to_reader;
    co_return answer;
  }
  promises_.Granted(message.place, message.ballot);
  // After the promise: whatever an older ballot has written by now is among the rows of a quorum, and
  // it can write nothing new.
  auto rows = deps_.faults.Has("promise_after_rows")
                  ? std::move(early)
                  : co_await deps_.replica.Read(message.read, request);
  if (rows.ok()) {
    answer.rows = *std::move(rows);
  } else if (!IsRefusalOfPendingReplica(rows.status(), request)) {
    co_return rows.status();
  }
  co_return answer;
}

base::Task<absl::StatusOr<AcceptAnswer>> Acceptor::Accept(const AcceptMessage& message,
                                                          Request request) {
  deps_.timestamps.ObserveBallot(message.place.table, message.place.key.token,
                                 message.ballot.moment);
  const int64_t now_seconds = ReadingSeconds(message.ballot);
  AcceptAnswer answer;
  const auto accept =
      [&](const data::ReadResult& found) -> absl::StatusOr<std::optional<data::Mutation>> {
    const DecisionState state = DecisionOf(message.place, found, now_seconds);
    promises_.Found(message.place, state);
    Verdict verdict = JudgeAccept(state, message.ballot);
    // Streaming may have brought another proposer's proposal with the same timestamp.
    const bool is_another = verdict == Verdict::kAlready && state.proposal != message.proposal;
    if (is_another || OutlivedItsPromise(state, message.ballot, deps_.clock.WallSeconds()))
      verdict = Verdict::kRefused;
    if (deps_.faults.Has("older_accepted")) verdict = Verdict::kGranted;
    answer = {.accepted = verdict != Verdict::kRefused, .latest = state.latest()};
    if (verdict != Verdict::kGranted) return std::nullopt;
    return MakeLastingProposal(message.place, message.ballot.moment, message.proposal);
  };
  THOLOS_CO_RETURN_IF_ERROR(
      (co_await deps_.replica.Update(ReadDecision(message.place, {}, now_seconds), accept, request,
                                     Use::kWrite))
          .status());
  THOLOS_CO_RETURN_IF_ERROR(CheckRingUnchanged(request));
  if (answer.accepted) promises_.Granted(message.place, message.ballot);
  co_return answer;
}

// The proposer saw the expected proposal as committed before it sent the message. These rows are therefore
// read after that commit reached a quorum, like the rows of a promise.
base::Task<absl::StatusOr<AcceptAnswer>> Acceptor::PrepareAccept(
    const PrepareAcceptMessage& message, Request request) {
  THOLOS_CO_ASSIGN_OR_RETURN(const data::ReadResult rows,
                             co_await deps_.replica.Read(message.prepare.read, request));
  const bool same = !rows.more && deps_.replica.DigestOf(rows) == message.expected_rows;
  if (!same && !deps_.faults.Has("rows_not_compared")) co_return AcceptAnswer{};
  co_return co_await GrantIfUnchanged(message, Grant::kAccept, request);
}

// The state is read first, so that the rows are not older than it.
base::Task<absl::StatusOr<PrepareAnswer>> Acceptor::Peek(const PrepareMessage& message,
                                                         Request request) {
  if (holds_.RefusesWriter(message.place, deps_.clock.Now()))
    co_return absl::AbortedError("a SERIAL read holds the partition");
  const int64_t now_seconds = deps_.clock.WallSeconds();
  THOLOS_CO_ASSIGN_OR_RETURN(
      const data::ReadResult found,
      co_await deps_.replica.Read(ReadDecision(message.place, message.requests, now_seconds),
                                  request));
  DecisionState state = DecisionOf(message.place, found, now_seconds);
  PrepareAnswer answer{.latest = state.latest(),
                       .proposed = state.proposed,
                       .proposal = std::move(state.proposal),
                       .applied = AppliedOf(message.place, found, message.requests, now_seconds)};
  THOLOS_CO_ASSIGN_OR_RETURN(answer.rows, co_await deps_.replica.Read(message.read, request));
  co_return answer;
}

// An accepted proposal refuses older ballots as a promise does, so it needs no promise beside it.
base::Task<absl::StatusOr<AcceptAnswer>> Acceptor::GrantIfUnchanged(
    const PrepareAcceptMessage& message, Grant grant, Request request) {
  const DecisionPlace& place = message.prepare.place;
  const Ballot& ballot = message.prepare.ballot;
  const std::vector<base::Uuid>& requests = message.prepare.requests;
  deps_.timestamps.ObserveBallot(place.table, place.key.token, ballot.moment);
  const int64_t now_seconds = ReadingSeconds(ballot);
  AcceptAnswer answer;
  const auto update =
      [&](const data::ReadResult& found) -> absl::StatusOr<std::optional<data::Mutation>> {
    const DecisionState state = DecisionOf(place, found, now_seconds);
    promises_.Found(place, state);
    const bool unchanged = deps_.faults.Has("state_not_compared") ? ballot.moment > state.latest()
                                                                  : IsAsExpected(state, message);
    answer = {.accepted = unchanged &&
                          !OutlivedItsPromise(state, ballot, deps_.clock.WallSeconds()) &&
                          AppliedOf(place, found, requests, now_seconds).empty(),
              .latest = state.latest()};
    if (!answer.accepted) return std::nullopt;
    if (grant == Grant::kPromise) return MakePromise(place, ballot, WritingSeconds(ballot));
    return MakeLastingProposal(place, ballot.moment, message.proposal);
  };
  THOLOS_CO_RETURN_IF_ERROR(
      (co_await deps_.replica.Update(ReadDecision(place, requests, now_seconds), update, request))
          .status());
  THOLOS_CO_RETURN_IF_ERROR(CheckRingUnchanged(request));
  if (answer.accepted) promises_.Granted(place, ballot);
  co_return answer;
}

// An update can wait in the engine after it has passed the replica's epoch check. If the ring changed
// meanwhile, the range may have been streamed without it, so it must not count for the old quorum.
absl::Status Acceptor::CheckRingUnchanged(const Request& request) const {
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  if (request.epoch == 0 || request.epoch >= state->transition().epoch ||
      deps_.faults.Has("old_plans_taken")) {
    return absl::OkStatus();
  }
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kNotReplica, .epoch = state->epoch()},
      base::StrCat("the ring changed at epoch ", state->transition().epoch,
                   ", during a Paxos round that was planned at epoch ", request.epoch));
}

base::Task<absl::StatusOr<std::string>> Acceptor::OnPrepare(rpc::Incoming incoming) {
  THOLOS_CO_ASSIGN_OR_RETURN(const PrepareMessage message, DecodePrepareMessage(incoming.body));
  THOLOS_CO_ASSIGN_OR_RETURN(const PrepareAnswer answer,
                             co_await Prepare(message, RequestOf(incoming)));
  co_return Encode(answer);
}

base::Task<absl::StatusOr<std::string>> Acceptor::OnAccept(rpc::Incoming incoming) {
  THOLOS_CO_ASSIGN_OR_RETURN(const AcceptMessage message, DecodeAcceptMessage(incoming.body));
  THOLOS_CO_ASSIGN_OR_RETURN(const AcceptAnswer answer,
                             co_await Accept(message, RequestOf(incoming)));
  co_return Encode(answer);
}

base::Task<absl::StatusOr<std::string>> Acceptor::OnPrepareAccept(rpc::Incoming incoming) {
  THOLOS_CO_ASSIGN_OR_RETURN(const PrepareAcceptMessage message,
                             DecodePrepareAcceptMessage(incoming.body));
  THOLOS_CO_ASSIGN_OR_RETURN(const AcceptAnswer answer,
                             co_await PrepareAccept(message, RequestOf(incoming)));
  co_return Encode(answer);
}

base::Task<absl::StatusOr<std::string>> Acceptor::OnHold(rpc::Incoming incoming) {
  THOLOS_CO_ASSIGN_OR_RETURN(const HoldMessage message, DecodeHoldMessage(incoming.body));
  THOLOS_CO_ASSIGN_OR_RETURN(const AcceptAnswer answer, co_await Hold(message));
  co_return Encode(answer);
}

}  // namespace tholos::replica
