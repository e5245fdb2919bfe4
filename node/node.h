// A node: everything between the doors and the servers, built bottom-up and stopped top-down. The
// one place that knows every module. The server program gives it real doors, the simulator
// simulated ones.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/endpoint.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/random.h"
#include "cql/audit.h"
#include "cql/clients.h"
#include "cql/limits.h"
#include "cql/query_processor.h"
#include "gossip/health_notice.h"
#include "gossip/liveness.h"
#include "gossip/skew_view.h"
#include "ring/cluster_state.h"
#include "rpc/transport.h"
#include "storage/engine.h"

namespace tholos::backup {
class Service;
}

namespace tholos::coordinator {
class ClusterCoordinator;
}

namespace tholos::cluster {
class ClusterId;
class Follower;
class MetadataLog;
class RingMover;
class SchemaService;
}  // namespace tholos::cluster

namespace tholos::cql::auth {
class Roles;
}

namespace tholos::repair {
class Service;
}

namespace tholos::watch {
class Service;
}

namespace tholos::gossip {
class GossipState;
}

namespace tholos::node {

class Encryption;    // node/encryption.h
class Purger;        // node/purge/purger.h
struct Health;       // node/health/health.h
struct NodeOptions;  // node/node_options.h

namespace monitor {
class FailureLog;
}

// All outlive the node.
struct NodeDeps {
  const base::Clock& clock;
  base::Random& random;
  base::Executor& executor;
  base::FileSystem& fs;
  rpc::Transport& transport;  // not started; listens at its self()
  base::Metrics& metrics;
  base::Log& log;
};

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

class Node {
 public:
  virtual ~Node() = default;

  // On shard 0. When it returns the node has recovered its data, knows its cluster (or has founded
  // one) and serves. A node that joins has fetched what it will keep. Errors name the cause: the directory is in use, the address is in use, another
  // cluster's name, a corrupt file.
  static base::Task<absl::StatusOr<std::unique_ptr<Node>>> Start(NodeOptions options,
                                                                 NodeDeps deps);

  // On shard 0; drains what is under way, tells the peers, closes files. Call the servers' stop
  // before.
  virtual base::Task<void> Stop() = 0;
  // The first half of Stop, and a flush of all tables: the node has left its peers and answers no
  // requests any more; the next start has no log to replay. On shard 0, before Stop; again after an error
  // of the flush.
  virtual base::Task<absl::Status> Drain() = 0;
  enum class Life { kServing, kDraining, kDrained };
  virtual Life life() const = 0;  // on shard 0

  // On shard 0: tells the peers that the servers take clients, or that they are about to stop.
  // Drivers hear of it through their own nodes.
  virtual void SetServing(bool serving) = 0;

  // Usable from every shard.
  virtual cql::QueryProcessor& queries() = 0;
  virtual cql::auth::Roles& roles() = 0;
  virtual watch::Service& watch() = 0;
  virtual cluster::SchemaService& schema() = 0;
  virtual cql::ClientList& clients() = 0;  // of the native server
  virtual storage::Engine& engine() = 0;
  virtual coordinator::ClusterCoordinator& coordinator() = 0;
  virtual ring::ClusterState::Ptr cluster() const = 0;
  // What all nodes agree on, and its log. On shard 0.
  virtual cluster::MetadataLog& metadata() = 0;
  virtual cluster::Follower& follower() = 0;
  virtual cluster::RingMover& ring() = 0;
  virtual repair::Service& repair() = 0;
  virtual Health& health() const = 0;
  virtual Encryption& encryption() = 0;
  virtual Purger& purger() = 0;
  // Whether it has lost data that repair has not restored yet. From any thread.
  virtual bool restoring() const = 0;
  // Whether it has a new address, which nodes of its datacenter do not use yet. From any thread.
  virtual bool awaits_address() const = 0;
  // Only for a node whose options have stores for backups.
  virtual backup::Service& backup() = 0;
  virtual const gossip::LivenessView& liveness() const = 0;
  virtual const gossip::SkewView& skew() const = 0;
  virtual const ring::NodeId& id() const = 0;
  virtual const std::string& cluster_name() const = 0;
  virtual const cluster::ClusterId& cluster_id() const = 0;
  virtual storage::DiskBudget& disk() const = 0;  // from any thread
  // What it has heard of the others. On shard 0.
  virtual const gossip::GossipState& gossip() const = 0;
  virtual absl::Duration uptime() const = 0;
  // The share of requests that are traced without having asked for it: 0 at the start.
  virtual std::atomic<double>& trace_probability() = 0;
  // Front ends note each error that they send to a client. From any thread.
  virtual monitor::FailureLog& failures() = 0;
  // Replaces the limits that are checked while statements execute. On shard 0.
  virtual base::Task<void> SetLimits(cql::QueryLimits limits) = 0;

  // All known nodes by id. On shard 0.
  virtual std::vector<PeerView> Peers() const = 0;
};

}  // namespace tholos::node
