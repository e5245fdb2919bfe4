// The passive half of the gossiper: what arrives, and what it changes.
#include <algorithm>
#include <limits>
#include <utility>

#include "base/clock.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "gossip/gossiper.h"
#include "gossip/health_notice.h"

namespace tholos::gossip {
namespace {

constexpr std::string_view kPart = "gossip";
constexpr size_t kWarningsMax = 100;
// A life whose heartbeat stands still for so long has ended.
constexpr absl::Duration kLifeEnded = absl::Seconds(30);

}  // namespace

void Gossiper::RegisterHandlers() {
  using rpc::Verb;
  deps_.transport.Handle(Verb::kGossipSyn,
                         [this](rpc::Incoming in) { return HandleSyn(std::move(in)); });
  deps_.transport.Handle(Verb::kGossipAck,
                         [this](rpc::Incoming in) { return HandleAck2(std::move(in)); });
  deps_.transport.Handle(Verb::kEcho,
                         [this](rpc::Incoming in) { return HandleEcho(std::move(in)); });
}

Syn Gossiper::MakeSyn() const {
  Syn syn;
  syn.cluster_name = options_.cluster_name;
  syn.sender = Self();
  syn.digests = state_.Digests();
  return syn;
}

absl::Status Gossiper::CheckSyn(const Syn& syn, const base::Endpoint& from) {
  std::string refusal;
  const EndpointState* known = state_.Find(syn.sender.id);
  const auto address = AddressOf(syn.sender.id);
  if (syn.cluster_name != options_.cluster_name) {
    refusal = base::StrCat("cluster name \"", syn.cluster_name, "\" is not \"",
                           options_.cluster_name, "\"");
  } else if (syn.partitioner != kPartitioner) {
    refusal = base::StrCat("partitioner ", syn.partitioner, " is not ", kPartitioner);
  } else if (syn.sender.id == self_) {
    refusal = base::StrCat("host id ", self_.ToString(), " is taken by the node at ",
                           deps_.transport.self().ToString());
  } else if (known != nullptr && known->generation == syn.sender.generation &&
             address.has_value() && *address != from) {
    // One life has one address. Copies that were started within the same second have one generation
    // and heartbeats that keep step, so neither would ever see the other in what is gossiped.
    refusal = base::StrCat("host id ", syn.sender.id.ToString(), " is taken by the node at ",
                           address->ToString());
  } else {
    return absl::OkStatus();
  }
  WarnOnce(base::StrCat("refused to gossip with ", from.ToString(), ": its ", refusal));
  return absl::FailedPreconditionError(refusal);
}

base::Task<absl::Status> Gossiper::CheckPeer(const NodeId& id, const base::Endpoint& address) {
  if (peer_check_ == nullptr) return base::Task<absl::Status>::Ready(absl::OkStatus());
  return peer_check_(id, address);
}

base::Task<absl::StatusOr<std::string>> Gossiper::HandleSyn(rpc::Incoming incoming) {
  const auto syn = DecodeSyn(incoming.body);
  if (!syn.ok()) co_return Malformed(incoming.from, syn.status());
  THOLOS_CO_RETURN_IF_ERROR(CheckSyn(*syn, incoming.from));
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckPeer(syn->sender.id, incoming.from));
  Ack ack = state_.Examine(syn->digests);
  ack.sender = Self();
  // It can reach this node; can this node reach it?
  const EndpointState* sender = state_.Find(syn->sender.id);
  if (sender != nullptr && !sender->IsShutdown() && !detector_.IsAlive(syn->sender.id)) {
    StartProbe(syn->sender.id, /*at_once=*/true);
  }
  co_return Encode(ack);
}

base::Task<absl::StatusOr<std::string>> Gossiper::HandleAck2(rpc::Incoming incoming) {
  const auto ack2 = DecodeAck2(incoming.body);
  if (!ack2.ok()) co_return Malformed(incoming.from, ack2.status());
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckPeer(ack2->sender.id, incoming.from));
  ApplyDeltas(ack2->deltas);
  co_return std::string();
}

base::Task<absl::StatusOr<std::string>> Gossiper::HandleEcho(rpc::Incoming incoming) {
  const auto echo = DecodeEcho(incoming.body);
  if (!echo.ok()) co_return Malformed(incoming.from, echo.status());
  co_return Encode(Echo{Self()});
}

// A node that was rolled back and whose clock is behind starts with a generation that it has used before. `delta`
// comes from a peer that has accepted this node's Syn, so a life of the same generation had this address too.
void Gossiper::SupersedeForgottenLife(const Delta& delta) {
  const std::pair claim(delta.generation, delta.heartbeat);
  if (delta.id != self_ || claim <= std::pair(state_.own().generation, state_.own().MaxVersion()) ||
      delta.generation == std::numeric_limits<int64_t>::max())
    return;
  if (claim > claim_) {
    claim_ = claim;
    claim_since_ = Now();
  }
  const base::Endpoint& address = deps_.transport.self();
  const bool was_here =
      delta.generation == state_.own().generation ||
      std::ranges::any_of(delta.values, [&address](const auto& value) {
        return value.first == StateKey::kInternode && value.second.value == address.ToString();
      });
  const auto recorded = recorded_.find(self_);
  const bool has_moved_here = recorded != recorded_.end() && recorded->second == address &&
                              Now() - claim_since_ > kLifeEnded;
  if (!was_here && !has_moved_here) return;
  state_.Supersede(delta.generation);
  deps_.log.Warning(kPart,
                    "the peers remember a later start of this node than its data directory and its "
                    "clock show. It takes a new generation");
}

void Gossiper::ApplyDeltas(const std::vector<Delta>& deltas) {
  for (const StateChange& change : state_.Apply(deltas)) ApplyChange(change);
  known_gauge_.Set(static_cast<int64_t>(state_.endpoints().size()));
}

void Gossiper::ApplyChange(const StateChange& change) {
  using Kind = StateChange::Kind;
  const NodeId& id = change.id;
  if (change.kind == Kind::kOwnIdClaimed) {
    WarnOnce(
        base::StrCat("another node has this node's host id ", id.ToString(),
                     ": one of them was made from a copy of the other's data directory. Stop it"));
    return;
  }
  if (change.kind == Kind::kRestarted) {
    deps_.log.Info(kPart, base::StrCat("node ", Describe(id), " restarted"));
    ForgetClock(id);
    if (detector_.Restarted(id)) Died(id, "restarted");
  }
  detector_.Heard(id, Now());
  const bool stops = state_.Find(id)->IsShutdown();
  if (stops && detector_.ShutDown(id)) Died(id, "shut down");
  if (!stops && !detector_.IsAlive(id)) StartProbe(id, /*at_once=*/true);
  if (std::ranges::count(change.keys, StateKey::kHealth) > 0) ApplyHealth(id);
  if (change.kind != Kind::kBeat || !change.keys.empty()) {
    Notify({id, PeerEvent::Kind::kChanged, change.keys});
  }
}

void Gossiper::ApplyHealth(const NodeId& id) {
  const HealthNotice notice = HealthNotice::Of(state_.Find(id));
  const bool is_alive = IsAlive(id);
  if (is_alive == deps_.liveness.IsAlive(id)) {
    if (is_alive ? (notice.disk != DiskState::kOk) != deps_.liveness.Avoided()->contains(id)
                 : notice.withdrawn)
      PublishLiveness();
  } else if (is_alive) {
    deps_.log.Info(kPart, base::StrCat("node ", Describe(id), " is up"));
    PublishLiveness();
    Notify({id, PeerEvent::Kind::kAlive, {}});
  } else {
    Died(id, notice.Describe());
  }
}

void Gossiper::Answered(const Sender& sender) {
  const EndpointState* state = state_.Find(sender.id);
  // Not yet heard of in this life: gossip brings it.
  if (sender.id == self_ || state == nullptr || state->generation != sender.generation) return;
  if (silent_.erase(sender.id) > 0) PublishLiveness();
  if (state->IsShutdown() || !detector_.Answered(sender.id, Now())) return;
  deps_.log.Info(kPart, base::StrCat("node ", Describe(sender.id), " is up"));
  if (const auto address = AddressOf(sender.id); address.has_value()) Displace(sender.id, *address);
  PublishLiveness();
  Notify({sender.id, PeerEvent::Kind::kAlive, {}});
}

// An address has one node. Calls to an earlier one there succeed, so nothing else convicts it soon.
void Gossiper::Displace(const NodeId& owner, const base::Endpoint& address) {
  std::vector<NodeId> displaced;
  for (const auto& [id, other] : state_.endpoints()) {
    if (id != owner && AddressOf(id) == address) displaced.push_back(id);
  }
  for (const NodeId& id : displaced) {
    if (detector_.IsAlive(id) && detector_.ShutDown(id)) Died(id, "another node has its address");
  }
}

void Gossiper::Refused(const NodeId& id) {
  if (detector_.Refused(id)) {
    convictions_.Add();
    Died(id, "refuses connections");
  } else if (detector_.IsAlive(id)) {
    StartProbe(id, /*at_once=*/false);
  }
}

void Gossiper::Died(const NodeId& id, std::string_view why) {
  deps_.log.Warning(kPart, base::StrCat("node ", Describe(id), " is down: ", why));
  ForgetClock(id);
  PublishLiveness();
  Notify({id, PeerEvent::Kind::kDead, {}});
}

void Gossiper::Notify(const PeerEvent& event) {
  // By index: an observer may add another one.
  for (size_t i = 0; i < observers_.size(); ++i) observers_[i](event);
}

void Gossiper::PublishLiveness() {
  LivenessView::Set alive = {self_};
  LivenessView::Set avoided;
  LivenessView::Standby standby;
  for (const auto& [id, state] : state_.endpoints()) {
    const HealthNotice notice = HealthNotice::Of(&state);
    if (IsAlive(id)) {
      alive.insert(id);
      if (IsSilent(id) || notice.disk != DiskState::kOk) avoided.insert(id);
    } else if (notice.withdrawn && IsReachable(id) && IsAtRecordedAddress(id)) {
      avoided.insert(id);
      standby.for_reads.insert(id);
      if (notice.disk_is_usable()) standby.for_writes.insert(id);
    }
  }
  down_gauge_.Set(std::ranges::count_if(
      recorded_, [&alive](const auto& member) { return !alive.contains(member.first); }));
  alive_gauge_.Set(static_cast<int64_t>(alive.size()));
  using Own = LivenessView::Own;
  Own own = avoided.contains(self_) ? Own::kAvoided : Own::kHealthy;
  if (HealthNotice::Of(&state_.own()).withdrawn) own = Own::kWithdrawn;
  deps_.liveness.Publish(std::move(alive), std::move(avoided), own, std::move(standby));
}

absl::Status Gossiper::Malformed(const base::Endpoint& from, absl::Status status) {
  malformed_.Add();
  WarnOnce(base::StrCat("from ", from.ToString(), ": ", base::ToStd(status.message())));
  return status;
}

void Gossiper::WarnOnce(std::string line) {
  if (warned_.size() >= kWarningsMax || !warned_.insert(line).second) return;
  deps_.log.Warning(kPart, line);
}

std::string Gossiper::Describe(const NodeId& id) const {
  const auto address = AddressOf(id);
  return base::StrCat(id.ToString(), " (", address.has_value() ? address->ToString() : "?", ")");
}

}  // namespace tholos::gossip
