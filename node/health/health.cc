#include "node/health/health.h"

#include <cstdlib>

#include "cluster/repair_notice.h"
#include "gossip/gossiper.h"
#include "node/metadata_queries.h"

namespace tholos::node {

std::vector<ring::NodeInfo> HealthContext::ReachablePeers() const {
  std::vector<ring::NodeInfo> peers;
  const ring::ClusterState::Ptr state = node.cluster();
  for (const auto& [id, peer] : state->nodes()) {
    if (id != node.id() && node.life() == ClusterMember::Life::kServing &&
        gossiper.IsReachable(id) && gossiper.AddressOf(id) == peer.internode)
      peers.push_back(peer);
  }
  return peers;
}

gossip::HealthNotice HealthContext::NoticeOf(const ring::NodeId& id) const {
  return gossiper.IsReachable(id) ? gossip::HealthNotice::Of(gossiper.state().Find(id))
                                  : gossip::HealthNotice();
}

int64_t HealthContext::GenerationOf(const ring::NodeId& id) const {
  const gossip::EndpointState* const state = gossiper.state().Find(id);
  return state == nullptr ? 0 : state->generation;
}

void Health::Start(base::JobRunner& jobs) {
  trial.Start(jobs);
  leases.Start(jobs);
  disk.Start(jobs);
  readiness.Start(jobs);
  hold.Start(jobs);
  next_start.Start(jobs);
}

void Health::BeginStop(base::Scope& scope) {
  readiness.Stop();
  scope.Spawn(disk.Stop());
  scope.Spawn(hold.Stop());
}

std::vector<PeerView> Health::Peers() const {
  ClusterMember& node = context.node;
  const ring::ClusterState::Ptr cluster = node.cluster();
  const auto& members = node.metadata().metadata()->members;
  std::vector<PeerView> peers;
  for (const auto& [id, info] : cluster->nodes()) {
    PeerView& peer = peers.emplace_back();
    peer.info = info;
    peer.health = context.NoticeOf(id);
    peer.alive = node.liveness().IsAlive(id) && !peer.health.withdrawn;
    peer.clock_offset = context.gossiper.ClockOffset(id);
    // Gossip lags behind a schema change, also for this node itself.
    const uint64_t digest = id == node.id() ? cluster->schema().digest() : info.schema_digest;
    if (digest != 0) peer.schema_version = absl::StrCat(absl::Hex(digest, absl::kZeroPad16));
    if (const auto member = members.find(id); member != members.end())
      peer.release = member->second.release;
    const gossip::EndpointState* state = node.gossip().Find(id);
    peer.restoring =
        id == node.id() ? node.restoring() : cluster::RepairNotice::Of(state).restoring;
    if (state == nullptr) continue;
    peer.load_bytes =
        std::strtoull(std::string(state->Get(gossip::StateKey::kLoad)).c_str(), nullptr, 10);
  }
  return peers;
}

}  // namespace tholos::node
