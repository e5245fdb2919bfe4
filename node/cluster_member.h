// A node as a member of its cluster: who it is, and what it knows of the others. A part that needs more takes it by itself.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gossip/health_notice.h"
#include "gossip/liveness.h"
#include "gossip/skew_view.h"
#include "ring/cluster_state.h"

namespace tholos::cluster {
class ClusterId;
class Follower;
class MetadataLog;
class SchemaService;
}  // namespace tholos::cluster

namespace tholos::gossip {
class GossipState;
}

namespace tholos::node {

// One node as another one sees it.
struct PeerView {
  ring::NodeInfo info;
  bool alive = false;
  uint64_t load_bytes = 0;
  std::string schema_version;
  std::string release;
  std::optional<absl::Duration> clock_offset;  // its clock minus this node's, if it was measured
  bool restoring = false;
  gossip::HealthNotice health = {};
};

class ClusterMember {
 public:
  enum class Life : uint8_t { kServing, kDraining, kDrained };

  virtual ~ClusterMember() = default;

  // From any thread.
  virtual const ring::NodeId& id() const = 0;
  virtual const std::string& cluster_name() const = 0;
  virtual const cluster::ClusterId& cluster_id() const = 0;
  virtual absl::Duration uptime() const = 0;
  virtual ring::ClusterState::Ptr cluster() const = 0;
  virtual const gossip::LivenessView& liveness() const = 0;
  virtual const gossip::SkewView& skew() const = 0;
  // Whether it has lost data that repair has not restored yet.
  virtual bool restoring() const = 0;
  // Whether it has a new address, which nodes of its datacenter do not use yet.
  virtual bool awaits_address() const = 0;

  // From any shard.
  virtual cluster::SchemaService& schema() = 0;

  // On shard 0.
  virtual Life life() const = 0;
  // What all nodes agree on, and its log.
  virtual cluster::MetadataLog& metadata() = 0;
  virtual cluster::Follower& follower() = 0;
  // What it has heard of the others.
  virtual const gossip::GossipState& gossip() const = 0;
  // All known nodes by id.
  virtual std::vector<PeerView> Peers() const = 0;
};

}  // namespace tholos::node
