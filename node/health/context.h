// What the parts of node/health/ share (docs/internals/health.md).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "backup/codec.h"
#include "base/async/when_all.h"
#include "base/job_runner.h"
#include "gossip/health_notice.h"
#include "node/cluster_member.h"
#include "node/node_deps.h"

namespace tholos::gossip {
class Gossiper;
}
namespace tholos::cluster {
class Membership;
}

namespace tholos::cql::auth {
class Roles;
}

namespace tholos::storage {
class DiskBudget;
class Engine;
}  // namespace tholos::storage

namespace tholos::node::monitor {
class FailureLog;
}

namespace tholos::node {

class Encryption;

// All that it refers to outlives those parts.
struct HealthContext {
  ClusterMember& node;
  const NodeOptions& options;
  const NodeDeps& deps;
  gossip::Gossiper& gossiper;
  cluster::Membership& membership;
  storage::DiskBudget& disk;
  storage::Engine& engine;
  const monitor::FailureLog& failures;
  Encryption& encryption;
  std::function<cql::auth::Roles&()> roles;  // They are built later.

  // The other members that respond to gossip, including those that have withdrawn.
  std::vector<ring::NodeInfo> ReachablePeers() const;
  gossip::HealthNotice NoticeOf(const ring::NodeId& id) const;
  // It grows with each start of the node. 0: unknown.
  int64_t GenerationOf(const ring::NodeId& id) const;
};

template <typename Response>
using ResponsesByNode = std::map<ring::NodeId, absl::StatusOr<Response>>;

// Sends the request to all of `peers` at once. A response is a record of backup/codec.h.
template <typename Response>
base::Task<ResponsesByNode<Response>> AskPeers(const NodeDeps& deps,
                                               std::vector<ring::NodeInfo> peers,
                                               rpc::Outgoing request, absl::Duration timeout) {
  std::vector<base::Task<absl::StatusOr<std::string>>> calls;
  for (const ring::NodeInfo& peer : peers) {
    request.to = peer.internode;
    calls.push_back(deps.transport.Call(request, deps.clock.Now() + timeout));
  }
  const auto bodies = co_await base::WhenAll(std::move(calls));
  ResponsesByNode<Response> responses;
  for (size_t i = 0; i < peers.size(); ++i) {
    absl::StatusOr<Response>& response = responses[peers[i].id];
    response = bodies[i].ok() ? backup::DecodeRecord<Response>(*bodies[i], "its response")
                              : bodies[i].status();
    if (response.ok() && response->id != peers[i].id)
      response = absl::UnavailableError("another node has its address");
  }
  co_return responses;
}

}  // namespace tholos::node
