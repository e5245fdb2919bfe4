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
#include "cql/audit.h"
#include "cql/clients.h"
#include "cql/limits.h"
#include "cql/query_processor.h"
#include "node/cluster_member.h"
#include "node/node_deps.h"
#include "storage/engine.h"

namespace tholos::backup {
class Service;
}

namespace tholos::coordinator {
class ClusterCoordinator;
}

namespace tholos::cluster {
class RingMover;
}

namespace tholos::cql::auth {
class Roles;
}

namespace tholos::repair {
class Service;
}

namespace tholos::watch {
class Service;
}

namespace tholos::node {

class Encryption;  // node/encryption.h
class Purger;      // node/purge/purger.h
struct Health;     // node/health/health.h

namespace monitor {
class FailureLog;
}

// The servers take the whole node. Its own parts take a ClusterMember, and the other parts that they use.
class Node : public ClusterMember {
 public:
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

  // On shard 0: tells the peers that the servers take clients, or that they are about to stop.
  // Drivers hear of it through their own nodes.
  virtual void SetServing(bool serving) = 0;

  // Usable from every shard.
  virtual cql::QueryProcessor& queries() = 0;
  virtual cql::auth::Roles& roles() = 0;
  virtual watch::Service& watch() = 0;
  virtual cql::ClientList& clients() = 0;  // of the native server
  virtual storage::Engine& engine() = 0;
  virtual coordinator::ClusterCoordinator& coordinator() = 0;
  virtual cluster::RingMover& ring() = 0;  // on shard 0
  virtual repair::Service& repair() = 0;
  virtual Health& health() const = 0;
  virtual Encryption& encryption() = 0;
  virtual Purger& purger() = 0;
  // Only for a node whose options have stores for backups.
  virtual backup::Service& backup() = 0;
  virtual storage::DiskBudget& disk() const = 0;  // from any thread
  // The share of requests that are traced without having asked for it: 0 at the start.
  virtual std::atomic<double>& trace_probability() = 0;
  // Front ends note each error that they send to a client. From any thread.
  virtual monitor::FailureLog& failures() = 0;
  // Replaces the limits that are checked while statements execute. On shard 0.
  virtual base::Task<void> SetLimits(cql::QueryLimits limits) = 0;
};

}  // namespace tholos::node
