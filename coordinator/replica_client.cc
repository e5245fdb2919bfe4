#include "coordinator/replica_client.h"

#include <utility>

#include "base/redacted_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/trace.h"
#include "replica/digest.h"
#include "replica/unconfirmed_result.h"

namespace tholos::coordinator {

namespace {

absl::Status HasLeft(const ring::NodeId& node) {
  return absl::UnavailableError(absl::StrCat("node ", node.ToString(), " has left the cluster"));
}

}  // namespace

std::shared_ptr<const ReadMessage> ReadMessage::Of(data::ReadCommand command, bool background) {
  auto message = std::make_shared<ReadMessage>();
  message->body = data::EncodeReadCommand(command);
  message->command = std::move(command);
  message->background = background;
  return message;
}

rpc::Verb ReadMessage::verb(bool data) const {
  if (background) return data ? rpc::Verb::kRepairRead : rpc::Verb::kRepairDigest;
  return data ? rpc::Verb::kReadData : rpc::Verb::kReadDigest;
}

// Not a coroutine, as Call: each frame costs.
base::Task<absl::Status> ReplicaClient::Apply(ring::NodeId to, rpc::Verb verb,
                                              replica::WritePtr write, Asking asking) const {
  if (to == self_) return ApplyHere(verb, std::move(write), std::move(asking));
  return Ask(to, {verb, write->token, write->body}, std::move(asking));
}

base::Task<absl::Status> ReplicaClient::ApplyHere(rpc::Verb verb, replica::WritePtr write,
                                                  Asking asking) const {
  absl::Status applied =
      co_await deps_.own.Apply(*write, {.deadline = asking.deadline,
                                        .epoch = asking.epoch,
                                        .late = verb == rpc::Verb::kReplayWrite,
                                        .read_repair = verb == rpc::Verb::kRepairWrite});
  if (asking.trace != nullptr)
    asking.trace->Add(applied.ok() ? "mutation applied here" : "mutation failed here");
  co_return applied;
}

base::Task<absl::StatusOr<data::EncodedResult>> ReplicaClient::ReadData(
    ring::NodeId from, std::shared_ptr<const ReadMessage> message, Asking asking) const {
  if (from == self_) {
    auto result = co_await deps_.own.ReadEncoded(
        message->command, {.deadline = asking.deadline, .epoch = asking.epoch});
    if (asking.trace != nullptr && result.ok())
      asking.trace->Add(replica::DescribeResult(result->Decode()));
    co_return result;
  }
  const int64_t token = message->command.RoutingToken();
  auto bytes = co_await Call(from, {message->verb(true), token, message->body}, std::move(asking));
  Note(from, bytes.status());
  THOLOS_CO_RETURN_IF_ERROR(bytes.status());
  co_return replica::ParseResponse(*std::move(bytes), message->command);
}

base::Task<absl::StatusOr<base::Hash128>> ReplicaClient::ReadDigest(
    ring::NodeId from, std::shared_ptr<const ReadMessage> message, Asking asking) const {
  if (from == self_) {
    THOLOS_CO_ASSIGN_OR_RETURN(const data::EncodedResult result,
                               co_await ReadData(from, std::move(message), std::move(asking)));
    co_return deps_.own.DigestOf(result);
  }
  const int64_t token = message->command.RoutingToken();
  const auto bytes =
      co_await Call(from, {message->verb(false), token, message->body}, std::move(asking));
  Note(from, bytes.status());
  THOLOS_CO_RETURN_IF_ERROR(bytes.status());
  co_return replica::DecodeDigest(*bytes);
}

base::Task<absl::StatusOr<data::IndexMatches>> ReplicaClient::Find(ring::NodeId from,
                                                                   data::IndexQuery query,
                                                                   std::string body,
                                                                   Asking asking) const {
  if (from == self_) {
    auto found = co_await deps_.own.Find(std::move(query),
                                         {.deadline = asking.deadline, .epoch = asking.epoch});
    if (asking.trace != nullptr && found.ok())
      asking.trace->Add(base::StrCat(found->places.size(), " postings found here"));
    co_return found;
  }
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string bytes,
      co_await AskForAnswer(from, {rpc::Verb::kFind, query.range.start + 1, std::move(body)},
                            std::move(asking)));
  co_return data::DecodeIndexMatches(bytes);
}

base::Task<absl::Status> ReplicaClient::Ask(ring::NodeId to, Message message, Asking asking) const {
  const auto answer = co_await Call(to, std::move(message), std::move(asking));
  Note(to, answer.status());
  co_return answer.status();
}

base::Task<absl::StatusOr<std::string>> ReplicaClient::AskForAnswer(ring::NodeId to,
                                                                    Message message,
                                                                    Asking asking) const {
  auto answer = co_await Call(to, std::move(message), std::move(asking));
  Note(to, answer.status());
  co_return answer;
}

base::Task<absl::StatusOr<std::string>> ReplicaClient::CallTraced(ring::NodeId to, Message message,
                                                                  Asking asking) const {
  const TraceHandle trace = std::exchange(asking.trace, nullptr);
  const std::string what(rpc::VerbName(message.verb));
  const ring::NodeInfo* node = deps_.cluster.Get()->Find(to);
  const base::Endpoint replica = node == nullptr ? base::Endpoint{} : node->internode;
  trace->Add(base::StrCat("sending ", what, " to ", replica.ToString()));
  message.body = replica::EncodeTracedRequest(message.verb, message.body);
  message.verb = rpc::Verb::kTraced;
  auto bytes = co_await Call(to, std::move(message), asking);
  Note(to, bytes.status());
  absl::StatusOr<replica::TracedAnswer> traced =
      bytes.ok() ? replica::DecodeTracedAnswer(*bytes)
                 : absl::StatusOr<replica::TracedAnswer>(bytes.status());
  const absl::Status outcome = traced.ok() ? traced->answer.status() : traced.status();
  if (traced.ok()) trace->AddOf(replica, std::move(traced->steps));
  trace->Add(base::StrCat(outcome.ok() ? "answer to " : "failure of ", what, " from ",
                          replica.ToString(), outcome.ok() ? "" : ": ",
                          base::ToStd(base::WithoutValues(outcome).message())));
  if (!traced.ok()) co_return traced.status();
  co_return std::move(traced->answer);
}

base::Task<absl::StatusOr<std::string>> ReplicaClient::Call(ring::NodeId to, Message message,
                                                            Asking asking) const {
  if (asking.trace != nullptr) return CallTraced(to, std::move(message), std::move(asking));
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  const ring::NodeInfo* node = state->Find(to);
  if (node == nullptr) {
    return base::Task<absl::StatusOr<std::string>>::Ready(HasLeft(to));
  }
  return deps_.transport.Call({.to = node->internode,
                               .verb = message.verb,
                               .token = message.token,
                               .body = std::move(message.body),
                               .epoch = asking.epoch},
                              asking.deadline);
}

void ReplicaClient::Ask(const ring::ClusterState& state, const Question& question,
                        base::Deadline deadline, std::shared_ptr<rpc::AnswerSink> sink,
                        uint32_t which) const {
  const ring::NodeInfo* node = state.Find(question.to);
  if (node == nullptr) return sink->OnAnswer(which, HasLeft(question.to));
  deps_.transport.Ask({.to = node->internode,
                       .verb = question.verb,
                       .token = question.token,
                       .body = question.body,
                       .epoch = question.epoch},
                      deadline, std::move(sink), which);
}

void ReplicaClient::Note(ring::NodeId node, const absl::Status& answer) const {
  if (absl::IsUnavailable(answer) || absl::IsDeadlineExceeded(answer)) deps_.liveness.Suspect(node);
}

}  // namespace tholos::coordinator
