#include "cluster/new_addresses.h"

#include <algorithm>
#include <vector>

#include "base/async/when_all.h"
#include "base/clock.h"
#include "base/coding.h"
#include "base/uuid_coding.h"
#include "rpc/verbs/datacenters.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kAnnounceTimeout = absl::Seconds(2);
constexpr absl::Duration kAddressDrainTime = absl::Seconds(10);

base::MonotonicTime LoopTime() { return base::Loop::Current().clock().Now(); }

}  // namespace

bool NewAddresses::HasMoved() const {
  const auto& members = deps_.in_force.metadata()->members;
  const auto self = members.find(self_);
  return self != members.end() && self->second.node.internode != own_.internode;
}

void NewAddresses::Publish() {
  if (!HasMoved()) awaited_ = false;
  if (deps_.faults.Has("old_addresses_trusted")) return;
  const auto& members = deps_.in_force.metadata()->members;
  std::erase_if(claims_, [&](const auto& of) {
    const base::Endpoint& address = of.second.addresses.internode;
    return !members.contains(of.first) || members.at(of.first).node.internode == address ||
           deps_.gossiper.AddressOf(of.first) != address;
  });
  std::map<ring::NodeId, base::Endpoint> all;
  for (const auto& [id, member] : members) all[id] = member.node.internode;
  std::map<ring::NodeId, NodeAddresses> moved;
  for (const auto& [id, claim] : claims_) {
    if (!claim.used) continue;
    moved[id] = claim.addresses;
    all[id] = claim.addresses.internode;
  }
  // A member counts as alive only after requests go to its address.
  deps_.publisher.SetNewAddresses(std::move(moved));
  deps_.gossiper.SetRecordedAddresses(std::move(all));
}

base::Task<absl::StatusOr<std::string>> NewAddresses::Answer(rpc::Incoming message) {
  base::Reader in(message.body);
  const ring::NodeId id = base::TakeUuid(&in);
  // A port that is switched off has no address.
  const NodeAddresses addresses{message.from,
                                base::Endpoint::Parse(in.Bytes()).value_or(base::Endpoint()),
                                base::Endpoint::Parse(in.Bytes()).value_or(base::Endpoint())};
  if (!in.AtEnd()) co_return absl::DataLossError("malformed announcement of an address");
  const auto& members = deps_.in_force.metadata()->members;
  if (id == self_ || !members.contains(id) || !deps_.gossiper.IsReachable(id) ||
      deps_.gossiper.AddressOf(id) != message.from)
    co_return absl::AbortedError("gossip has no such member at this address");
  if (members.at(id).node.internode == message.from) co_return std::string();
  if (!claims_.contains(id) || claims_.at(id).addresses != addresses) {
    const bool was_taken = std::ranges::any_of(members, [&](const auto& of) {
      return of.first != id && (of.second.node.internode == message.from ||
                                deps_.gossiper.AddressOf(of.first) == message.from);
    });
    deps_.gossiper.Displace(id, message.from);
    std::erase_if(claims_,
                  [&](const auto& of) { return of.second.addresses.internode == message.from; });
    claims_[id] = {addresses, LoopTime() + (was_taken ? kAddressDrainTime : kAnnounceInterval)};
  }
  const bool used = claims_.at(id).used = LoopTime() >= claims_.at(id).usable_from;
  Publish();
  if (!used) co_return absl::AbortedError("requests for another node may be on their way");
  co_return std::string();
}

base::Task<bool> NewAddresses::Announce(base::Endpoint peer) {
  std::string body(self_.AsBytes());
  base::PutBytes(&body, own_.client.ToString());
  base::PutBytes(&body, own_.native.ToString());
  const bool used = (co_await deps_.transport.Call(
                         {.to = peer, .verb = rpc::kNewAddressVerb, .body = std::move(body)},
                         LoopTime() + kAnnounceTimeout))
                        .ok();
  if (used) agreed_.insert(std::move(peer));
  co_return used;
}

// A peer that restarts forgets the address, so this repeats.
base::Task<void> NewAddresses::AnnounceToAll() {
  claims_[self_] = {own_, {}, true};
  const Metadata::Ptr now = deps_.in_force.metadata();
  std::vector<base::Task<bool>> calls;
  std::vector<size_t> local;
  for (const auto& [id, member] : now->members) {
    const auto address = deps_.gossiper.AddressOf(id);
    if (id == self_ || !address.has_value() || !deps_.gossiper.IsReachable(id)) continue;
    if (member.node.datacenter == now->members.at(self_).node.datacenter)
      local.push_back(calls.size());
    calls.push_back(Announce(*address));
  }
  const auto used = co_await base::WhenAll(std::move(calls));
  if (!agreed_.empty() && std::ranges::all_of(local, [&used](size_t i) -> bool { return used[i]; }))
    awaited_ = false;
}

base::Task<void> NewAddresses::Run() {
  if (HasMoved() && !deps_.faults.Has("new_address_needs_log")) co_await AnnounceToAll();
  if (!claims_.empty()) Publish();
}

}  // namespace tholos::cluster
