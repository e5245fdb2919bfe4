#include "rpc/sim_network.h"

#include <algorithm>
#include <cmath>

#include "base/checksum.h"
#include "base/sim/simulation.h"
#include "base/strings.h"
#include "rpc/class_limits.h"
#include "rpc/sim_transport.h"

namespace tholos::rpc {

SimNetwork::SimNetwork(base::sim::Simulation& simulation)
    : simulation_(simulation), random_(simulation.TimingStream("network")) {}

SimNetwork::~SimNetwork() { simulation_.KillAll(); }

SimNetwork::Link& SimNetwork::LinkOf(const std::string& from, const std::string& to) {
  return links_.try_emplace({from, to}, Link{from, to}).first->second;
}

SimNetwork::Link& SimNetwork::LinkOf(const Endpoint& from, const Endpoint& to) {
  Link*& link = routes_[from][to];
  if (link == nullptr) link = &LinkOf(NameOf(from), NameOf(to));
  return *link;
}

LinkFaults& SimNetwork::link(const std::string& from, const std::string& to) {
  std::optional<LinkFaults>& faults = LinkOf(from, to).faults;
  return faults.has_value() ? *faults : faults.emplace(defaults_);
}

const LinkFaults& SimNetwork::FaultsOf(const Link& link) const {
  return link.faults.has_value() ? *link.faults : defaults_;
}

void SimNetwork::Isolate(const std::string& node) {
  for (const auto& [endpoint, name] : names_) {
    if (name == node) continue;
    Cut(node, name);
    Cut(name, node);
  }
}

void SimNetwork::HealAll() {
  for (auto& [names, link] : links_) {
    link.cut = false;
    link.clogged_until = {0};
  }
}

void SimNetwork::Clog(const std::string& from, const std::string& to, absl::Duration span) {
  LinkOf(from, to).clogged_until = simulation_.now() + span;
}

void SimNetwork::Reset(const std::string& a, const std::string& b) {
  simulation_.trace().Fold(simulation_.now(), a, base::StrCat("reset with ", b));
  ++LinkOf(a, b).reset_epoch;
  ++LinkOf(b, a).reset_epoch;
  for (const auto& [instance, transport] : instances_) {
    for (const auto& [endpoint, name] : names_) {
      const std::string& own = transport->node_name();
      if ((own == a && name == b) || (own == b && name == a)) BreakCalls(instance, endpoint);
    }
  }
}

uint64_t SimNetwork::Add(SimTransport* transport) {
  names_[transport->self()] = transport->node_name();
  routes_.clear();
  instances_.emplace(next_instance_, transport);
  return next_instance_++;
}

void SimNetwork::Remove(uint64_t instance, bool crashed) {
  const auto it = instances_.find(instance);
  const Endpoint endpoint = it->second->self();
  instances_.erase(it);
  StopListening(endpoint, instance);
  for (const auto& [other, transport] : instances_) {
    if (!crashed || random_.Chance(refusals)) BreakCalls(other, endpoint);
  }
}

absl::Status SimNetwork::Listen(const Endpoint& endpoint, uint64_t instance) {
  if (listeners_.emplace(endpoint, instance).second) return absl::OkStatus();
  return absl::FailedPreconditionError(
      base::StrCat("listen on ", endpoint.ToString(), ": the address is in use"));
}

void SimNetwork::StopListening(const Endpoint& endpoint, uint64_t instance) {
  const auto it = listeners_.find(endpoint);
  if (it != listeners_.end() && it->second == instance) listeners_.erase(it);
}

std::string SimNetwork::NameOf(const Endpoint& endpoint) const {
  const auto it = names_.find(endpoint);
  return it == names_.end() ? endpoint.ToString() : it->second;
}

bool SimNetwork::QueueFull(const SimTransport& from, const Endpoint& to, Verb verb, size_t bytes) {
  const Link& link = LinkOf(from.self(), to);
  const VerbClass stream_class = ClassOf(verb);
  const uint64_t queued = link.bytes_on_way[std::to_underlying(stream_class)];
  const uint64_t foreground = FaultsOf(link).queue_bytes_max;
  return queued + bytes > LimitsOf(stream_class, {foreground, 0}).queue_bytes_max;
}

absl::Duration SimNetwork::Delay(const Link& link) {
  const LinkFaults& faults = FaultsOf(link);
  absl::Duration delay =
      faults.delay_min - std::log(1 - random_.Unit()) * faults.delay_mean_above_min;
  if (faults.slow_messages > 0 && random_.Chance(faults.slow_messages)) delay += faults.slow;
  return delay;
}

void SimNetwork::Send(Packet packet, Verb verb) {
  Link& link = LinkOf(packet.from, packet.to);
  simulation_.trace().Fold(simulation_.now(), link.from,
                           base::StrCat("send ", VerbName(verb), " to ", link.to),
                           packet.frame.size(), base::Checksum64(packet.frame));
  ++counts_.sent;
  Traffic& traffic = traffic_[verb];
  ++traffic.messages;
  traffic.bytes += packet.frame.size();
  packet.stream_class = ClassOf(verb);
  if (filter_ && link.from != link.to)
    packet.held = filter_({link.from, link.to, verb, packet.to_instance != 0});
  if (packet.held == absl::InfiniteDuration()) {
    ++counts_.lost;
    return;
  }
  if (packet.to_instance == 0) {
    const auto listener = listeners_.find(packet.to);
    if (listener == listeners_.end()) return Refuse(packet);
    packet.to_instance = listener->second;
  }
  packet.reset_epoch = link.reset_epoch;
  const LinkFaults& faults = FaultsOf(link);
  if (link.from == link.to || faults.duplicates == 0) return Transmit(link, std::move(packet));
  Transmit(link, packet);
  if (!random_.Chance(faults.duplicates)) return;
  ++counts_.duplicated;
  Transmit(link, packet);
}

void SimNetwork::Transmit(Link& link, Packet packet) {
  const bool loopback = link.from == link.to;
  const LinkFaults& faults = FaultsOf(link);
  if (!loopback && (link.cut || (faults.loss > 0 && random_.Chance(faults.loss)))) {
    ++counts_.lost;
    return;
  }
  base::MonotonicTime arrival = simulation_.now() + Delay(link) + packet.held;
  if (Bottleneck* const shared = faults.bottleneck.get()) {
    shared->carried_bytes += packet.frame.size();
    if (shared->bytes_per_second != 0) {
      shared->free_at = std::max(shared->free_at, simulation_.now()) +
                        absl::Seconds(1) * packet.frame.size() / shared->bytes_per_second;
      arrival = arrival + (shared->free_at - simulation_.now());
    }
  }
  if (link.clogged_until > arrival) arrival = link.clogged_until + Delay(link);
  link.bytes_on_way[std::to_underlying(packet.stream_class)] += packet.frame.size();
  simulation_.At(
      arrival, base::StrCat("message ", link.from, " > ", link.to),
      [this, &link, packet = std::move(packet)]() mutable { Arrive(link, std::move(packet)); });
}

void SimNetwork::Arrive(Link& link, Packet packet) {
  link.bytes_on_way[std::to_underlying(packet.stream_class)] -= packet.frame.size();
  const auto target = instances_.find(packet.to_instance);
  const bool gone = target == instances_.end() || link.cut;
  if (gone || packet.reset_epoch != link.reset_epoch) {
    ++counts_.lost;
    return;
  }
  ++counts_.delivered;
  target->second->Receive(std::move(packet.frame), packet.from, packet.from_instance);
}

void SimNetwork::Refuse(const Packet& packet) {
  ++counts_.lost;
  if (packet.request_id == 0 || !random_.Chance(refusals)) return;
  simulation_.After(Delay(LinkOf(packet.to, packet.from)), "refusal",
                    [this, instance = packet.from_instance, id = packet.request_id] {
                      const auto it = instances_.find(instance);
                      if (it != instances_.end()) it->second->FailCall(id, "not connected");
                    });
}

void SimNetwork::BreakCalls(uint64_t instance, const Endpoint& to) {
  simulation_.After(Delay(LinkOf(NameOf(to), instances_.at(instance)->node_name())),
                    "broken connection",
                    [this, instance, to, last = instances_.at(instance)->last_request_id()] {
                      const auto it = instances_.find(instance);
                      if (it != instances_.end()) it->second->FailCallsTo(to, last);
                    });
}

}  // namespace tholos::rpc
