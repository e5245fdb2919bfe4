// The replay of hints to another datacenter: in few messages (hint_relay.h), as many at a time as the link's window allows.
#include <algorithm>
#include <deque>
#include <utility>

#include "base/async/when_all.h"
#include "base/status_macros.h"
#include "coordinator/hints/hint_relay.h"
#include "coordinator/hints/hint_replayer.h"
#include "coordinator/hints/hint_targets.h"
#include "coordinator/plan_again.h"
#include "rpc/verbs/datacenters.h"

namespace tholos::coordinator {
namespace {

using replica::BulkLink;
using replica::BulkTraffic;

// A replica applies a message's hints at once, beside its requests.
constexpr uint64_t kHintMessageBytesMax = 64 << 10;
// Hints for nodes that are still down cross the link again, and the nodes of a datacenter do not return at the same moment.
constexpr absl::Duration kLateNodesWait = absl::Seconds(15);
// A large hint gets the time that it takes at this rate.
constexpr int64_t kSlowLinkBytesPerSecond = 100 << 10;

struct LinkGrant {
  BulkLink* link = nullptr;
  uint64_t next_message_bytes = 0;
};

// These two run on shard 0.
base::Task<LinkGrant> EnterLink(BulkTraffic& traffic, base::Endpoint to, uint64_t bytes,
                                const std::atomic<bool>& stop) {
  std::optional<absl::Duration> wait = traffic.Reserve(BulkTraffic::Kind::kHints, to, bytes);
  for (; !wait.has_value() && !stop; wait = traffic.Reserve(BulkTraffic::Kind::kHints, to, bytes))
    co_await base::SleepFor(absl::Milliseconds(200));
  if (wait > absl::ZeroDuration()) co_await base::SleepFor(*wait);
  BulkLink* const link = traffic.LinkWith(BulkTraffic::Kind::kHints, to);
  if (link == nullptr || !co_await link->Begin(bytes, [&stop] { return stop.load(); }))
    co_return LinkGrant();
  co_return LinkGrant{link, std::min(kHintMessageBytesMax, link->message_bytes())};
}

base::Task<void> LeaveLink(BulkLink* link, uint64_t bytes, base::MonotonicTime sent,
                           absl::Status response) {
  co_return link->End(bytes, sent, response);
}

}  // namespace

struct HintReplayer::Message {
  ring::NodeId target;
  ring::NodeId relay;
  std::span<const Hint> hints;
  uint64_t bytes = 0;
  BulkLink* link = nullptr;
  size_t delivered = 0;
};

std::vector<ring::NodeId> HintReplayer::RelaysTo(const ring::NodeId& target) const {
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  std::vector<ring::NodeId> nodes = NodesOfDatacenterTarget(*state, target);
  if (state->Find(target) != nullptr) nodes = {target};
  std::erase_if(nodes, [&](const ring::NodeId& node) {
    return !IsAlive(node) || state->DatacenterOf(node) == state->DatacenterOf(deps_.self);
  });
  return nodes;
}

bool HintReplayer::AwaitsLateNodes(const ring::NodeId& target) {
  const std::vector<ring::NodeId> nodes = NodesOfDatacenterTarget(*deps_.cluster.Get(), target);
  const auto alive =
      std::ranges::count_if(nodes, [this](const auto& node) { return IsAlive(node); });
  if (alive == std::ssize(nodes) || deps_.transfer.IsLeaving()) return false;
  base::MonotonicTime& down = last_down_.try_emplace(target, deps_.clock.Now()).first->second;
  if (alive == 0) down = deps_.clock.Now();
  return deps_.clock.Now() < down + kLateNodesWait;
}

base::Task<absl::Status> HintReplayer::DeliverRemotely(ring::NodeId target,
                                                       std::span<const Hint> hints,
                                                       size_t* delivered, bool* put_back) {
  std::deque<Message> messages;
  base::Scope sending;
  absl::Status status;
  for (uint64_t bytes_max = replica::LinkWindow::kBytesMin; !hints.empty() && status.ok();) {
    const ring::ClusterState::Ptr state = deps_.cluster.Get();
    const std::vector<ring::NodeId> relays = RelaysTo(target);
    const ring::NodeInfo* const relay =
        relays.empty() ? nullptr : state->Find(relays[relay_turn_++ % relays.size()]);
    size_t count = 0;
    uint64_t bytes = 0;
    while (count < hints.size() && bytes < bytes_max) bytes += hints[count++].body.size();
    LinkGrant grant;
    if (relay != nullptr)
      grant = co_await base::RunOn(deps_.first_shard,
                                   EnterLink(deps_.traffic, relay->internode, bytes, stop_flag_));
    if (grant.link == nullptr) {
      status.Update(absl::UnavailableError("no node there can be reached"));
      break;
    }
    messages.push_back({target, relay->id, hints.first(count), bytes, grant.link});
    sending.SpawnNow(DeliverMessage(&messages.back(), &status, put_back));
    hints = hints.subspan(count);
    bytes_max = grant.next_message_bytes;
  }
  co_await sending.Stop();
  for (const Message& message : messages) {
    *delivered += message.delivered;
    if (message.delivered < message.hints.size()) break;
  }
  co_return status;
}

base::Task<void> HintReplayer::DeliverMessage(Message* message, absl::Status* status,
                                              bool* put_back) {
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  const std::vector<ring::NodeId> datacenter = NodesOfDatacenterTarget(*state, message->target);
  std::vector<RelayedHint> all;
  std::vector<RelayedHint> sent;
  for (const Hint& hint : message->hints) {
    RelayedHint& next =
        all.emplace_back(RelayedHint{{message->target}, ToDeliver(message->target, hint)});
    if (next.write == nullptr) continue;
    if (!datacenter.empty())
      next.replicas = ReplicasAmong(datacenter, *state, next.write->table, next.write->token);
    RelayedHint live = next;
    std::erase_if(live.replicas, [this](const ring::NodeId& node) { return !IsAlive(node); });
    if (!live.replicas.empty()) sent.push_back(std::move(live));
  }
  const base::MonotonicTime began = deps_.clock.Now();
  absl::StatusOr<std::vector<absl::Status>> applied = absl::CancelledError("nothing was sent");
  if (!sent.empty())
    applied = co_await SendHints(deps_.replicas, message->relay, rpc::kRelayHintsVerb, sent,
                                 began + deps_.store.options().delivery_time_max +
                                     absl::Seconds(message->bytes / kSlowLinkBytesPerSecond));
  co_await base::RunOn(deps_.first_shard,
                       LeaveLink(message->link, message->bytes, began, applied.status()));
  if (!sent.empty() && !applied.ok() && !deps_.transfer.IsLeaving())
    co_return status->Update(applied.status());

  std::vector<base::Task<absl::Status>> endings;
  for (size_t i = 0, next_sent = 0, next_status = 0; i < all.size(); ++i) {
    Outcomes outcomes;
    for (const ring::NodeId& replica : all[i].replicas)
      outcomes[replica] = absl::UnavailableError("");
    if (applied.ok() && next_sent < sent.size() && sent[next_sent].write == all[i].write)
      for (const ring::NodeId& replica : sent[next_sent++].replicas)
        outcomes[replica] = (*applied)[next_status++];
    endings.push_back(FinishRemote(message->target, all[i].write, message->hints[i].created_micros,
                                   std::move(outcomes), put_back));
  }
  for (const absl::Status& ended : co_await base::WhenAll(std::move(endings))) {
    if (!ended.ok()) co_return status->Update(ended);
    ++message->delivered;
  }
}

base::Task<absl::Status> HintReplayer::FinishRemote(ring::NodeId target, replica::WritePtr write,
                                                    int64_t created_micros, Outcomes outcomes,
                                                    bool* put_back) {
  if (write == nullptr) co_return absl::OkStatus();
  if (outcomes.empty() || outcomes.contains(target)) {
    absl::Status applied = outcomes.empty() ? absl::OkStatus() : outcomes.at(target);
    if (outcomes.empty() || EpochOfRefusal(applied) != 0)
      applied = co_await SendToPresentReplicas(write, created_micros);
    co_return co_await Finish(target, std::move(write), created_micros, std::move(applied),
                              put_back);
  }
  // While all replicas are busy, the hint waits as it is.
  const auto is_busy = [this](const auto& of) {
    return IsAlive(of.first) &&
           (absl::IsUnavailable(of.second) || absl::IsDeadlineExceeded(of.second) ||
            absl::IsResourceExhausted(of.second)) &&
           EpochOfRefusal(of.second) == 0;
  };
  if (std::ranges::all_of(outcomes, is_busy) && !deps_.transfer.IsLeaving())
    co_return outcomes.begin()->second;
  // A replica that has failed gets a hint of its own, or is listed for repair. The hint may be the write's only copy.
  bool is_safe = false;
  absl::Status error;
  for (const auto& [replica, applied] : outcomes) {
    absl::Status kept;
    if (!applied.ok()) kept = co_await deps_.store.Add(replica, write, created_micros);
    is_safe |= kept.ok();
    error.Update(kept);
  }
  if (!is_safe) co_return error;
  deps_.store.metrics().delivered.Add();
  co_return absl::OkStatus();
}

}  // namespace tholos::coordinator
