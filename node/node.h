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
#include "backup/faults.h"
#include "backup/options.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/endpoint.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/random.h"
#include "base/seeded_bug.h"
#include "cluster/faults.h"
#include "coordinator/faults.h"
#include "coordinator/partition_rates.h"
#include "cql/audit.h"
#include "cql/clients.h"
#include "cql/limits.h"
#include "cql/query_processor.h"
#include "gossip/liveness.h"
#include "gossip/skew_view.h"
#include "repair/faults.h"
#include "repair/options.h"
#include "replica/faults.h"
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
class MetadataLog;
class RingMover;
class SchemaService;
}  // namespace tholos::cluster

namespace tholos::repair {
class Service;
}

namespace tholos::rpc {
class Resolver;
}

namespace tholos::gossip {
class GossipState;
}

namespace tholos::node {

// Seeded bugs (also cluster/faults.h, coordinator/faults.h, replica/faults.h). Never set by the server program.
struct Faults {
  using Bug = base::SeededBug;
  Bug sync_skipped;   // acknowledges before the commit log is synced
  Bug racks_unknown;  // all nodes are on one rack
  // A compaction purges a value that has expired at once, and not after gc_grace_seconds.
  Bug expired_purged_at_once;
  storage::IndexFaults indexes;
  cluster::Faults cluster;
  coordinator::Faults coordinator;
  replica::Faults replica;
  repair::Faults repair;
  backup::Faults backup;
};

struct NodeOptions {
  std::string cluster_name = "tholos";
  std::string data_directory = ".";
  base::Endpoint client;  // where clients reach the servers; told to the peers
  base::Endpoint native;
  std::vector<base::Endpoint> seeds;
  std::string datacenter;  // empty: cluster/local_node.h
  std::string rack;
  // A dead member whose place a new node takes (cluster/membership.h).
  std::string replace;
  bool replace_forced = false;
  bool auto_replace = false;
  // The node empties a data directory that nobody needs (cluster/fresh_start.h).
  bool may_start_fresh = false;
  rpc::Resolver* resolver = nullptr;  // outlives the node; null: all seeds are addresses
  // For so long the ring rests before uneven shares are evened out. Infinite: only when somebody asks.
  absl::Duration balance_after = absl::Minutes(1);
  // The cluster goes on without this node: it is to be stopped. On shard 0.
  std::function<void()> on_left;
  // The node is in the wrong cluster (cluster/peer_check.h): it is to be stopped. On shard 0.
  std::function<void(const absl::Status&)> on_fatal_error;
  uint64_t memtable_bytes_max = 256u << 20;
  uint64_t cache_bytes_max = 256u << 20;
  // Memtables may have what the cache does not need.
  bool memory_shared = false;
  std::shared_ptr<storage::RequestMemory> request_memory;  // null: drivers' requests may not
  uint64_t commitlog_segment_bytes = 32u << 20;
  uint64_t commitlog_bytes_max = 512u << 20;
  storage::CommitLogSync commitlog_sync = storage::CommitLogSync::kBatch;
  absl::Duration commitlog_sync_period = absl::Milliseconds(500);
  std::string commitlog_archive_directory;  // empty: none
  bool incremental_backups = false;
  bool hinted_handoff = true;  // false: no new hints are stored; existing ones are delivered
  // Hints older than this are dropped.
  absl::Duration hints_window = absl::Hours(3);
  uint64_t metadata_entries_kept = 1000;  // of the metadata log, behind its snapshot
  // A cell of 16 MiB and what goes with it; must fit a commit log segment.
  uint64_t mutation_bytes_max = 17u << 20;
  cql::QueryLimits query_limits;
  bool enforce_permissions = false;  // clients may do only what their roles are allowed
  cql::AuditLog* audit = nullptr;    // outlives the node; null: none
  coordinator::PartitionRateLimits partition_rates;
  // Slower requests are counted and logged.
  absl::Duration slow_request = absl::Milliseconds(500);
  // Beyond it this node's clock gives no timestamps and TTLs. Infinite: it always does.
  absl::Duration clock_skew_max = absl::Seconds(10);
  // Clients' timestamps that are further ahead of this node's clock are refused.
  absl::Duration timestamp_ahead_max = absl::InfiniteDuration();
  Faults faults;
  repair::Options repair;
  backup::Options backup;
};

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
  virtual cluster::SchemaService& schema() = 0;
  virtual cql::ClientList& clients() = 0;  // of the native server
  virtual storage::Engine& engine() = 0;
  virtual coordinator::ClusterCoordinator& coordinator() = 0;
  virtual ring::ClusterState::Ptr cluster() const = 0;
  // What all nodes agree on, and its log. On shard 0.
  virtual cluster::MetadataLog& metadata() = 0;
  virtual cluster::RingMover& ring() = 0;
  virtual repair::Service& repair() = 0;
  // Only for a node whose options have stores for backups.
  virtual backup::Service& backup() = 0;
  virtual const gossip::LivenessView& liveness() const = 0;
  virtual const gossip::SkewView& skew() const = 0;
  virtual const ring::NodeId& id() const = 0;
  virtual const NodeOptions& options() const = 0;
  // What it has heard of the others. On shard 0.
  virtual const gossip::GossipState& gossip() const = 0;
  virtual absl::Duration uptime() const = 0;
  // The share of requests that are traced without having asked for it: 0 at the start.
  virtual std::atomic<double>& trace_probability() = 0;

  // All known nodes by id. On shard 0.
  virtual std::vector<PeerView> Peers() const = 0;
};

}  // namespace tholos::node
