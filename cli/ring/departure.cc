#include "cli/ring/departure.h"

#include <algorithm>

#include "base/host.h"
#include "cli/connection.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;

// Before that a node may not have heard that another one leaves.
constexpr absl::Duration kHeardWithin = absl::Seconds(10);

}  // namespace

Departure::Departure(const pb::GetStatusResponse& status, const std::string& name) {
  const base::Endpoint named = base::ParseHostAndPort(name, 0).value_or(base::Endpoint());
  for (const pb::NodeStatus& node : status.nodes()) {
    const std::string& address = node.address();
    if (node.host_id() == (name.empty() ? status.host_id() : name) || address == named.ToString() ||
        (named.port == 0 && address.substr(0, address.rfind(':')) == named.host)) {
      host_id_ = node.host_id();
    }
  }
  // `tholos status` shows client addresses. Nodes behind a load balancer share theirs.
  if (host_id_.empty() &&
      std::ranges::count(status.nodes(), name, &pb::NodeStatus::client_address) == 1)
    host_id_ = std::ranges::find(status.nodes(), name, &pb::NodeStatus::client_address)->host_id();
}

std::string HostToWatch(const std::string& host, const pb::GetStatusResponse& status,
                        const std::vector<Departure>& departures) {
  const auto leaves = [&departures](const std::string& host_id) {
    return std::ranges::count(departures, host_id, &Departure::host_id) > 0;
  };
  if (!leaves(status.host_id()) || IsSocket(host)) return host;
  std::string other = host;
  for (const pb::NodeStatus& node : status.nodes()) {
    if (node.up() && !leaves(node.host_id()) && (node.state() == "NORMAL" || other == host))
      other = node.client_address();
  }
  return other;
}

MoveState Departure::Look(const pb::GetStatusResponse& status, absl::Time now) {
  first_look_ = std::min(first_look_, now);
  const auto node =
      std::find_if(status.nodes().begin(), status.nodes().end(),
                   [this](const pb::NodeStatus& each) { return each.host_id() == host_id_; });
  if (node == status.nodes().end()) return MoveState::kDone;
  leaving_ |= node->state() == "LEAVING";
  const bool stays = node->state() == "NORMAL" && (leaving_ || now - first_look_ > kHeardWithin);
  return stays ? MoveState::kCancelled : MoveState::kGoesOn;
}

}  // namespace tholos::cli
