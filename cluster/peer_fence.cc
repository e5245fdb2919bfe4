#include "cluster/peer_fence.h"

#include "base/async/loop.h"
#include "base/clock.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "gossip/endpoint_state.h"
#include "rpc/verbs/copies.h"
#include "rpc/verbs/datacenters.h"
#include "rpc/verbs/log_hash.h"
#include "rpc/verbs/progress.h"

namespace tholos::cluster {
namespace {

// A new verb is fenced unless it is listed here.
bool IsFenced(rpc::Verb verb) {
  using rpc::Verb;
  switch (verb) {
    // These only tell the sender who listens here, or what is known about its own host id.
    case Verb::kHello:
    case Verb::kEcho:
    case rpc::kPingVerb:
    case rpc::kIdentifyVerb:
    case rpc::kFindDuplicateVerb:
    case rpc::kProgressVerb:
    // Gossip checks the sender's host id, and the metadata log checks its log id.
    case Verb::kGossipSyn:
    case Verb::kGossipAck:
    case rpc::kNewAddressVerb:
    case Verb::kLogMessage:
    case Verb::kLogPropose:
    case Verb::kLogRead:
    case Verb::kLogFetch:
    case Verb::kLogFollow:
    case rpc::kLogHashVerb:
      return false;
    default:
      return true;
  }
}

// These change the state of the receiver or the sender, and a copy of a member has the ids that they check. Gossip calls CopyCheck itself.
bool TrustsIds(rpc::Verb verb) {
  using enum rpc::Verb;
  return verb == kLogMessage || verb == kLogPropose || verb == kLogFollow || verb == kLogFetch ||
         verb == rpc::kProgressVerb || verb == rpc::kNewAddressVerb;
}

}  // namespace

PeerFence::PeerFence(rpc::Transport& inner, base::Executor& executor, Check check, Admit admit)
    : inner_(inner),
      executor_(executor),
      check_(std::move(check)),
      admit_(std::move(admit)),
      checked_(static_cast<size_t>(executor.shard_count())) {}

void PeerFence::Handle(rpc::Verb verb, rpc::Handler handler) {
  if (TrustsIds(verb)) {
    return inner_.Handle(verb, [this, handler = std::move(handler)](rpc::Incoming incoming) {
      return AdmitAndHandle(handler, std::move(incoming));
    });
  }
  if (!IsFenced(verb)) return inner_.Handle(verb, std::move(handler));
  inner_.Handle(verb, [this, handler = std::move(handler)](rpc::Incoming incoming) {
    if (CheckedHere().contains(incoming.from)) return handler(std::move(incoming));
    return CheckAndHandle(handler, std::move(incoming));
  });
}

// A node fetches log entries from whoever shows a later epoch.
base::Task<absl::StatusOr<std::string>> PeerFence::Call(rpc::Outgoing message,
                                                        base::Deadline deadline) {
  if (message.verb == rpc::Verb::kLogFetch) return AdmitAndCall(std::move(message), deadline);
  return inner_.Call(std::move(message), deadline);
}

base::Task<absl::Status> PeerFence::AdmitOnShardZero(base::Endpoint peer) {
  if (executor_.current_shard() == 0) co_return co_await admit_(std::move(peer));
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(executor_.shard(0));
  absl::Status admitted = co_await admit_(std::move(peer));
  co_await base::SwitchTo(home);
  co_return admitted;
}

base::Task<absl::StatusOr<std::string>> PeerFence::AdmitAndCall(rpc::Outgoing message,
                                                                base::Deadline deadline) {
  THOLOS_CO_RETURN_IF_ERROR(co_await AdmitOnShardZero(message.to));
  co_return co_await inner_.Call(std::move(message), deadline);
}

base::Task<absl::StatusOr<std::string>> PeerFence::AdmitAndHandle(const rpc::Handler& handler,
                                                                  rpc::Incoming incoming) {
  THOLOS_CO_RETURN_IF_ERROR(co_await AdmitOnShardZero(incoming.from));
  co_return co_await handler(std::move(incoming));
}

// `handler` lives in the inner transport, which waits for its handlers when it stops.
base::Task<absl::StatusOr<std::string>> PeerFence::CheckAndHandle(const rpc::Handler& handler,
                                                                  rpc::Incoming incoming) {
  THOLOS_CO_RETURN_IF_ERROR(co_await AdmitOnShardZero(incoming.from));
  const Verdict verdict = co_await base::RunOn(executor_.shard(0), check_(incoming.from));
  if (verdict == Verdict::kRefused) {
    co_return absl::UnavailableError(base::StrCat("the node at ", self().ToString(),
                                                  " does not know ", incoming.from.ToString(),
                                                  " as a node of its cluster"));
  }
  if (verdict == Verdict::kMoved) {
    co_return absl::UnavailableError(
        base::StrCat("the node at ", self().ToString(),
                     " has moved there, and the cluster has not recorded that yet"));
  }
  if (verdict == Verdict::kOwnCluster) {
    Addresses& checked = CheckedHere();
    if (checked.size() >= gossip::kEndpointsMax) checked.clear();
    checked.insert(incoming.from);
  }
  if (incoming.deadline <= base::Loop::Current().clock().Now()) {
    co_return absl::DeadlineExceededError("the request expired while its sender was checked");
  }
  co_return co_await handler(std::move(incoming));
}

}  // namespace tholos::cluster
