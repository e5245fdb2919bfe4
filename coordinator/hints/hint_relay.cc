#include "coordinator/hints/hint_relay.h"

#include <deque>
#include <map>
#include <utility>

#include "base/async/when_all.h"
#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"
#include "rpc/verbs/datacenters.h"

namespace tholos::coordinator {

std::string EncodeRelayedHints(const std::vector<RelayedHint>& hints) {
  std::string out;
  for (const RelayedHint& hint : hints) {
    base::PutVarint(&out, hint.replicas.size());
    for (const ring::NodeId& replica : hint.replicas) base::PutUuid(&out, replica);
    base::PutBytes(&out, hint.write->body);
  }
  return out;
}

absl::StatusOr<std::vector<RelayedHint>> DecodeRelayedHints(std::string_view bytes) {
  std::vector<RelayedHint> hints;
  for (base::Reader in(bytes); !in.AtEnd();) {
    std::vector<ring::NodeId> replicas(in.Count(base::kUuidBytes));
    for (ring::NodeId& replica : replicas) replica = base::TakeUuid(&in);
    std::string body(in.Bytes());
    THOLOS_RETURN_IF_ERROR(in.status("relayed hints"));
    THOLOS_ASSIGN_OR_RETURN(replica::Write write, replica::Write::Parse(std::move(body)));
    hints.push_back(
        {std::move(replicas), std::make_shared<const replica::Write>(std::move(write))});
  }
  return hints;
}

base::Task<absl::StatusOr<std::vector<absl::Status>>> SendHints(
    const ReplicaClient& replicas, ring::NodeId to, rpc::Verb verb,
    const std::vector<RelayedHint>& hints, base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string response,
      co_await replicas.AskForAnswer(
          to, {verb, hints.at(0).write->token, EncodeRelayedHints(hints)}, {.deadline = deadline}));
  std::string_view rest = response;
  std::vector<absl::Status> statuses;
  for (const RelayedHint& hint : hints)
    for (size_t i = 0; i < hint.replicas.size(); ++i)
      THOLOS_CO_RETURN_IF_ERROR(base::DecodeStatus(&rest, &statuses.emplace_back()));
  co_return statuses;
}

void HintRelay::RegisterWith(rpc::Transport& transport, replica::Service& own) {
  own_ = &own;
  for (const rpc::Verb verb : {rpc::kRelayHintsVerb, rpc::kRelayedHintsVerb})
    transport.Handle(verb, std::bind_front(&HintRelay::Answer, this));
}

base::Task<absl::StatusOr<std::string>> HintRelay::Answer(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<RelayedHint> hints,
                             DecodeRelayedHints(std::exchange(message.body, {})));
  if (message.epoch > deps_.cluster.Get()->epoch())
    THOLOS_CO_RETURN_IF_ERROR(
        co_await deps_.catch_up(message.epoch, message.from, message.deadline));
  // A silent replica must not make the sender repeat all of the message.
  const base::MonotonicTime now = deps_.clock.Now();
  if (message.verb == rpc::kRelayHintsVerb) message.deadline = now + ((message.deadline - now) / 2);
  std::deque<absl::Status> statuses;
  std::map<ring::NodeId, Share> shares;
  for (const RelayedHint& hint : hints) {
    for (const ring::NodeId& replica : hint.replicas) {
      if (replica != deps_.self && message.verb == rpc::kRelayedHintsVerb)
        co_return absl::UnavailableError("another node has the replica's address");
      shares[replica].hints.push_back({{replica}, hint.write});
      shares[replica].statuses.push_back(&statuses.emplace_back());
    }
  }
  std::vector<base::Task<void>> deliveries;
  deliveries.reserve(shares.size());
  for (const auto& [replica, share] : shares)
    deliveries.push_back(Deliver(replica, share, message));
  co_await base::WhenAll(std::move(deliveries));
  std::string response;
  for (const absl::Status& status : statuses) base::EncodeStatus(status, &response);
  co_return response;
}

base::Task<void> HintRelay::Deliver(ring::NodeId replica, const Share& share,
                                    const rpc::Incoming& message) {
  if (replica != deps_.self) {
    const auto applied = co_await SendHints(deps_.replicas, replica, rpc::kRelayedHintsVerb,
                                            share.hints, message.deadline);
    for (size_t i = 0; i < share.hints.size(); ++i)
      *share.statuses[i] =
          applied.ok() ? (*applied)[i] : absl::UnavailableError(applied.status().message());
    co_return;
  }
  std::vector<base::Task<absl::StatusOr<std::string>>> writes;
  writes.reserve(share.hints.size());
  for (const RelayedHint& hint : share.hints)
    writes.push_back(own_->Apply(
        *hint.write, {message.from, rpc::Verb::kHint, {}, message.deadline, message.epoch},
        nullptr));
  const auto applied = co_await base::WhenAll(std::move(writes));
  for (size_t i = 0; i < applied.size(); ++i) *share.statuses[i] = applied[i].status();
}

}  // namespace tholos::coordinator
