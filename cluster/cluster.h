// Cluster: this node's part in the cluster: all of this module, built and wired together.
//
//     MetadataLog ──> Membership ──> InForce ──> ClusterState (requests), storage (tables)
//          ^  ^                         │
//          │  └── Follower <── epochs in messages and gossip
//          └── SchemaServiceImpl, RoleServiceImpl <── statements
//
// Shard 0 only, but for what its parts say of themselves.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/random.h"
#include "base/seeded_bugs.h"
#include "cluster/follower.h"
#include "cluster/in_force.h"
#include "cluster/local_node.h"
#include "cluster/membership.h"
#include "cluster/metadata_log.h"
#include "cluster/role_service_impl.h"
#include "cluster/schema_service_impl.h"
#include "cluster/state_publisher.h"
#include "gossip/gossiper.h"
#include "gossip/liveness.h"
#include "rpc/transport.h"

namespace tholos::cluster {

struct ClusterDeps {
  const base::Clock& clock;
  base::Random& random;
  base::Executor& executor;
  base::FileSystem& fs;
  base::Log& log;
  base::Metrics& metrics;
  rpc::Transport& transport;
  gossip::Gossiper& gossiper;
  const gossip::LivenessView& liveness;
  ring::ClusterStateHolder& state;  // published into
};

class Cluster {
 public:
  // Before the transport starts, with the directory locked. `install` (InForce) is not called before Start.
  static base::Task<absl::StatusOr<std::unique_ptr<Cluster>>> Open(MembershipOptions options,
                                                                   base::SeededBugs faults,
                                                                   ClusterDeps deps,
                                                                   LocalNode local,
                                                                   InForce::Install install);

  // After the transport, before the gossiper starts: this node is a member when it returns (Membership::Join).
  base::Task<absl::Status> Start();
  // Before the gossiper stops; also if it was not started.
  base::Task<void> Stop();

  // By which this node goes: at first what it knew when it stopped.
  const Metadata::Ptr& metadata() const { return in_force_->metadata(); }
  Membership& membership() { return *membership_; }
  Follower& follower() { return *follower_; }
  InForce& in_force() { return *in_force_; }
  SchemaServiceImpl& schema() { return *schema_; }
  RoleService& roles() { return *roles_; }
  MetadataLog& log() { return *log_; }
  const gossip::GossipState& gossip() const { return deps_.gossiper.state(); }

 private:
  Cluster(base::SeededBugs faults, ClusterDeps deps)
      : faults_(faults), deps_(deps), publisher_(deps.state) {}
  base::Task<absl::StatusOr<Metadata::Ptr>> Load(MembershipOptions* options,
                                                 const LocalNode& local);
  std::optional<base::Endpoint> AddressOf(const ring::NodeId& id) const;
  bool MayBeAlive(const ring::NodeId& id) const;

  const base::SeededBugs faults_;
  const ClusterDeps deps_;
  StatePublisher publisher_;
  std::optional<base::MonotonicTime> judged_from_;  // until then nobody is taken for dead
  std::unique_ptr<MetadataLog> log_;
  std::unique_ptr<InForce> in_force_;
  std::unique_ptr<Follower> follower_;
  std::unique_ptr<Membership> membership_;
  std::unique_ptr<SchemaServiceImpl> schema_;
  std::unique_ptr<RoleServiceImpl> roles_;
};

}  // namespace tholos::cluster
