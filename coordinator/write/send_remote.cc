// How a write reaches another datacenter: as one copy, which a relay forwards there (forward.h), or else as one hint.
//
// Slowness adds no traffic. A second copy is sent only when the relay has failed, or is silent while another node there responds.
#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/strings.h"
#include "coordinator/hints/hint_targets.h"
#include "coordinator/trace.h"
#include "coordinator/write/request.h"
#include "rpc/verbs/datacenters.h"

namespace tholos::coordinator {
namespace {

using Target = ReplicaPlan::Target;

constexpr absl::Duration kRelayCheckInterval = absl::Milliseconds(500);
constexpr absl::Duration kPingTimeout = absl::Seconds(2);
constexpr absl::Duration kPingSlack = absl::Milliseconds(300);
constexpr absl::Duration kRelayPause = absl::Seconds(10);

bool CanDoWithout(const ReplicaPlan& plan, ring::DatacenterId datacenter) {
  for (size_t group = 0; group < plan.needs.size(); ++group) {
    const auto left = std::ranges::count_if(plan.targets, [&](const Target& target) {
      return target.datacenter != datacenter && target.CountsIn(group);
    });
    if (std::cmp_less(left, plan.needs[group])) return false;
  }
  return true;
}

bool IsSilence(const absl::Status& response) {
  return absl::IsDeadlineExceeded(response) || absl::IsUnavailable(response);
}

}  // namespace

struct Writer::RemoteCopy {
  std::shared_ptr<Request> request;
  RemoteQueue& queue;
  size_t replicas = 0;
  size_t unsettled = replicas;
  std::vector<ring::NodeId> missed = {};
};

struct Writer::Relaying {
  Target relay;
  std::vector<Target> others;
  std::shared_ptr<Forwarder::Expected> expected = nullptr;  // It is null without others.
  base::Deadline others_due =
      base::Deadline::Infinite();  // It is set when the relay has responded.
};

RemoteQueue& Writer::QueueTo(ring::DatacenterId datacenter) const {
  return remote_queues_.try_emplace(datacenter, shard_.options.in_flight_bytes_max / 8)
      .first->second;
}

absl::Status Writer::SpillRemoteCopies(ReplicaPlan* plan) const {
  if (shard_.options.faults.Has("remote_copies_hold_room")) return absl::OkStatus();
  for (const auto& [datacenter, queue] : remote_queues_) {
    if (queue.HasRoom() || datacenter == plan->own_datacenter ||
        std::ranges::count(plan->targets, datacenter, &Target::datacenter) == 0)
      continue;
    if (!CanDoWithout(*plan, datacenter)) {
      if (queue.HasRoomForNeededCopy()) continue;
      return base::Overloaded("too many writes wait for the link to another datacenter");
    }
    std::erase_if(plan->targets, [plan, there = datacenter](const Target& target) {
      if (target.datacenter == there) plan->dead.push_back(target.node);
      return target.datacenter == there;
    });
    shard_.metrics.remote_spills.Add();
  }
  return absl::OkStatus();
}

void Writer::HintForDead(const std::shared_ptr<Request>& request) {
  const ReplicaPlan& plan = request->plan;
  const ring::ClusterState& state = *shard_.cluster.state.Get();
  std::map<ring::DatacenterId, std::vector<ring::NodeId>> dead;
  for (const ring::NodeId& node : plan.dead) dead[state.DatacenterOf(node)].push_back(node);
  for (const auto& [datacenter, nodes] : dead)
    HintForAll(nodes,
               datacenter != plan.own_datacenter &&
                   std::ranges::count(plan.targets, datacenter, &Target::datacenter) == 0,
               request);
}

void Writer::HintForAll(const std::vector<ring::NodeId>& replicas, bool whole_datacenter,
                        const std::shared_ptr<Request>& request) {
  const ring::ClusterState& state = *shard_.cluster.state.Get();
  const ring::NodeInfo* const first = replicas.size() > 1 ? state.Find(replicas[0]) : nullptr;
  if (whole_datacenter && first != nullptr) {
    for (size_t i = 1; i < replicas.size(); ++i) request->progress.Hinted(false);
    base::Scope::Spawn(HintFor(HintTargetOf(first->datacenter), request),
                       request->background.Another());
    return;
  }
  for (const ring::NodeId& replica : replicas)
    base::Scope::Spawn(HintFor(replica, request), request->background.Another());
}

void Writer::SendToDatacenter(std::vector<Target> replicas,
                              const std::shared_ptr<Request>& request) {
  const auto copy = std::make_shared<RemoteCopy>(
      RemoteCopy{request, QueueTo(replicas[0].datacenter), replicas.size()});
  copy->queue.Add(request->write->body.size());
  base::Scope::Spawn(SendThroughRelays(std::move(replicas), copy), request->background.Another());
}

void Writer::Settle(const Target& replica, const absl::Status& applied, RemoteCopy& copy) {
  if (!Took(replica, applied, *copy.request)) copy.missed.push_back(replica.node);
  if (--copy.unsettled > 0) return;
  copy.queue.Remove(copy.request->write->body.size());
  HintForAll(copy.missed, copy.missed.size() == copy.replicas, copy.request);
}

bool Writer::MayRelay(const ring::NodeId& node) const {
  const auto relay = relays_.find(node);
  return relay == relays_.end() || shard_.clock.Now() >= relay->second.silent_until;
}

base::Task<void> Writer::SendThroughRelays(std::vector<Target> left,
                                           std::shared_ptr<RemoteCopy> copy) {
  Request& request = *copy->request;
  while (!left.empty()) {
    auto chosen =
        std::ranges::find_if(left, [this](const Target& each) { return MayRelay(each.node); });
    if (chosen == left.end()) chosen = left.begin();
    const Target relay = *chosen;
    left.erase(chosen);
    const auto attempt = std::make_shared<Relaying>(Relaying{relay, std::exchange(left, {})});
    ReplicaClient::Message message{rpc::Verb::kWrite, request.write->token, request.write->body};
    std::vector<ring::NodeId> others(attempt->others.size());
    std::ranges::transform(attempt->others, others.begin(), &Target::node);
    if (!others.empty()) {
      attempt->expected = shard_.writes.forwarder.Expect(others, request.trace);
      message.verb = rpc::Verb::kForwardWrite;
      message.body =
          EncodeForwardedWrite({attempt->expected->request_id(), others, std::move(message.body)});
      if (request.trace != nullptr)
        request.trace->Add(base::StrCat("through ", relay.node.ToString(), " to ", others.size(),
                                        " more in its datacenter"));
    }
    base::Scope::Spawn(SendToRelay(std::move(message), attempt, copy),
                       request.background.Another());
    std::vector<base::Task<void>> waits;
    waits.reserve(others.size());
    for (size_t i = 0; i < others.size(); ++i)
      waits.push_back(AwaitForwarded(*attempt, i, *copy, &left));
    co_await base::WhenAll(std::move(waits));
  }
}

base::Task<void> Writer::SendToRelay(ReplicaClient::Message message,
                                     std::shared_ptr<Relaying> attempt,
                                     std::shared_ptr<RemoteCopy> copy) {
  const Request& request = *copy->request;
  const base::MonotonicTime sent = shard_.clock.Now();
  auto under_way = shard_.room.replicas.Send(ReplicaQueues::Kind::kWrite, attempt->relay.node);
  const auto response = co_await shard_.replicas.AskForAnswer(attempt->relay.node,
                                                              std::move(message), request.asking());
  const absl::Status& applied = response.status();
  under_way.Ended(applied);
  const base::MonotonicTime now = shard_.clock.Now();
  if (!absl::IsUnavailable(applied))
    copy->queue.Note(request.write->body.size(), sent, now, absl::IsDeadlineExceeded(applied));
  attempt->others_due = now + ((request.deadline - now) / 2);
  if (attempt->expected != nullptr && absl::IsUnavailable(applied)) attempt->expected->GiveUp();
  if (attempt->expected != nullptr && response.ok()) attempt->expected->TakeResponse(*response);
  if (shard_.options.faults.Has("relay_answers_for_all") && applied.ok())
    for (size_t i = 0; i < attempt->others.size(); ++i)
      attempt->expected->answer_of(i)->Set(absl::OkStatus());
  Settle(attempt->relay, applied, *copy);
}

base::Task<void> Writer::AwaitForwarded(const Relaying& attempt, size_t other, RemoteCopy& copy,
                                        std::vector<Target>* again) {
  const Request& request = *copy.request;
  const Target& replica = attempt.others[other];
  while (true) {
    const std::optional<absl::Status> applied =
        co_await attempt.expected->answer_of(other)->WaitUntil(
            std::min(request.deadline, shard_.clock.Now() + kRelayCheckInterval));
    if (applied.has_value() && Forwarder::IsGivenUp(*applied)) break;
    if (applied.has_value()) co_return Settle(replica, *applied, copy);
    const base::MonotonicTime now = shard_.clock.Now();
    const bool is_awaited = request.progress.verdict() == Verdict::kPending;
    // One stalled replica must not fill the queue for its whole datacenter.
    const bool is_late =
        now >= attempt.others_due || (attempt.others_due != base::Deadline::Infinite() &&
                                      copy.unsettled == 1 && !copy.queue.HasRoom());
    const bool has_better_relay = !MayRelay(attempt.relay.node) &&
                                  std::ranges::any_of(attempt.others, [this](const Target& each) {
                                    return MayRelay(each.node);
                                  });
    if (now >= request.deadline || (is_late && !is_awaited) || shard_.work.background.stopped())
      co_return Settle(replica, absl::DeadlineExceededError("no response through the relay"), copy);
    if (now >= attempt.others_due || has_better_relay) break;
    if (Relay& relay = relays_[attempt.relay.node]; now >= relay.checked_until) {
      relay.checked_until = now + kPingTimeout;
      shard_.work.background.Spawn(CheckRelay(
          attempt.relay.node, attempt.others[relay.checks++ % attempt.others.size()].node));
    }
  }
  again->push_back(replica);
}

// The neighbour's response shows how slow the link is.
base::Task<void> Writer::CheckRelay(ring::NodeId relay, ring::NodeId neighbour) {
  const base::MonotonicTime began = shard_.clock.Now();
  const auto ping = [this](const ring::NodeId& node, absl::Duration timeout) {
    return shard_.replicas.Ask(node, {.verb = rpc::kPingVerb},
                               {.deadline = shard_.clock.Now() + timeout});
  };
  if (IsSilence(co_await ping(neighbour, kPingTimeout))) co_return;
  const absl::Duration patience = (2 * (shard_.clock.Now() - began)) + kPingSlack;
  // The link's queue may have grown meanwhile.
  if (IsSilence(co_await ping(relay, patience)) &&
      !IsSilence(co_await ping(neighbour, patience / 2)))
    relays_[relay].silent_until = shard_.clock.Now() + kRelayPause;
}

}  // namespace tholos::coordinator
