// What a node is started with. Only the sources that fill in or read these options include this file, so that
// a new setting rebuilds little.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backup/options.h"
#include "base/async/task.h"
#include "base/endpoint.h"
#include "base/seeded_bugs.h"
#include "base/sharding.h"
#include "base/tunable.h"
#include "cluster/access.h"
#include "coordinator/partition_rates.h"
#include "cql/audit.h"
#include "cql/limits.h"
#include "data/timestamp_bound.h"
#include "repair/options.h"
#include "storage/engine_options.h"

namespace tholos::encryption {
class Keyring;
}

namespace tholos::rpc {
class Resolver;
}

namespace tholos::node {

class Node;
struct HostFacts;

// What a start of this node would find now (health/start_check.h).
struct NextStart {
  std::set<uint64_t> master_keys = {};  // the ids of those in the key file, if there is one
  std::optional<cluster::Access> access = {};
  bool permissions_by_default = false;
  std::string cluster_name = {};  // If it is empty, the node keeps its place.
  std::string datacenter = {};
  std::string rack = {};
  std::string warning = {};  // why a later start would fail
  absl::Duration check_again_in = absl::Hours(24);
};

struct NodeOptions {
  std::string cluster_name = "tholos";
  std::string release = {};  // as peers show it; empty: the version without a commit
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
  // A data directory of the cluster with this name becomes part of a new one (cluster/new_cluster.h).
  std::string copy_of;
  // The node empties a data directory that nobody needs (cluster/fresh_start.h).
  bool may_start_fresh = false;
  std::string migrate_without;        // as in cluster::MembershipOptions
  bool is_embedded = false;           // It refuses the directory of a node that has peers.
  rpc::Resolver* resolver = nullptr;  // outlives the node; null: all seeds are addresses
  // For so long the ring rests before uneven shares are evened out. Infinite: only when somebody asks.
  absl::Duration balance_after = absl::Minutes(1);
  uint32_t weight = 0;  // in thousandths; 0: not given
  base::Tunable<absl::Duration> remove_dead_after = absl::ZeroDuration();  // 0: never
  // The cluster goes on without this node: it is to be stopped. On shard 0.
  std::function<void()> on_left;
  // A decommission calls it on shard 0, and ends only after it has returned true: no driver has a request here any more.
  std::function<bool()> drain_drivers;
  // The node is in the wrong cluster (cluster/peer_check.h): it is to be stopped. On shard 0.
  std::function<void(const absl::Status&)> on_fatal_error;
  uint64_t memtable_bytes_max = 256u << 20;
  uint64_t cache_bytes_max = 256u << 20;
  // What the reads that this node coordinates may hold on all shards, and its answers to peers as well. 0: the defaults.
  uint64_t read_bytes_max = 0;
  // Memtables may have what the cache does not need.
  bool memory_shared = false;
  std::shared_ptr<storage::RequestMemory> request_memory;  // null: drivers' requests may not
  uint64_t commitlog_segment_bytes = 32u << 20;
  uint64_t commitlog_bytes_max = 512u << 20;
  storage::CommitLogSync commitlog_sync = storage::CommitLogSync::kBatch;
  absl::Duration commitlog_sync_period = absl::Milliseconds(500);
  bool incremental_backups = false;
  bool keeps_reserve_file = false;  // storage/disk/disk_budget.h
  base::Tunable<bool> hinted_handoff =
      true;  // false: no new hints are stored; existing ones are delivered
  // Hints older than this are dropped.
  base::Tunable<absl::Duration> hints_window = absl::Hours(3);
  base::Tunable<bool> hints_delivery = true;
  base::Tunable<uint64_t> hints_rate = 8 << 20;
  uint64_t metadata_entries_kept = 1000;  // of the metadata log, behind its snapshot
  // A cell of 16 MiB and what goes with it; must fit a commit log segment.
  uint64_t mutation_bytes_max = 17u << 20;
  cql::QueryLimits query_limits;
  bool transactions_return_applied = true;
  // What it demands of clients. Nothing: it has no ports for them, and the cluster's demand does not apply.
  std::optional<cluster::Access> access;
  bool permissions_by_default = false;  // No setting has asked for them.
  cql::AuditLog* audit = nullptr;       // outlives the node; null: none
  coordinator::PartitionRateLimits partition_rates;
  // Slower requests are counted and logged.
  base::Tunable<absl::Duration> slow_request = absl::Milliseconds(500);
  // Beyond it this node's clock gives no timestamps and TTLs. Infinite: it always does.
  absl::Duration clock_skew_max = absl::Seconds(10);
  // Clients' timestamps that are further ahead of this node's clock are refused.
  absl::Duration timestamp_ahead_max = data::kTimestampAheadMax;
  base::SeededBugs faults;
  repair::Options repair;
  backup::Options backup;
  bool statement_statistics = false;
  // It may block, and is called on a background loop. Null: the doctor does not check the host.
  std::function<void(HostFacts*)> host_facts;
  // Puts the settings of the node's metadata into force. It is called on shard 0, before the node serves and after each change.
  std::function<base::Task<void>(Node&)> take_stored_settings;
  // Runs a call that another node has passed on. It is called on shard 0.
  std::function<base::Task<absl::StatusOr<std::string>>(std::string)> run_relayed_call;
  // The settings that hold only until a restart, with their values. It is called on shard 0.
  std::function<std::map<std::string, std::string>()> changed_settings = [] {
    return std::map<std::string, std::string>();
  };
  uint64_t stream_rate = 0;  // replica/bulk_traffic.h
  uint64_t inter_dc_stream_rate = 0;
  uint64_t merged_stream_bytes_min = 256 << 10;  // cluster/ring_mover.h
  int64_t in_flight_bytes_max = 64 << 20;        // coordinator/options.h
  int sharding_bits = base::Sharding::kDefaultBits;
  size_t open_sstables_max = storage::EngineOptions().open_sstables_max;
  // Whether the drivers' port is open, from any thread. Null: the node has none.
  std::function<bool()> takes_drivers = nullptr;
  // Its commit log has failed, and the disk works again: it is to be stopped and started. On shard 0.
  std::function<void()> restart = nullptr;
  uint32_t known_format_level = 0;  // Simulations pose as an earlier release with it. 0: this one's
  std::shared_ptr<encryption::Keyring> keyring;  // Null: nothing is encrypted.
  // Reads the key file into the keyring again. It is called on shard 0, and may be null.
  std::function<base::Task<absl::Status>()> reload_keys = nullptr;
  // Both or neither are null. They are called on shard 0. The hash changes with the files that a start reads.
  std::function<base::Task<absl::StatusOr<NextStart>>()> rehearse_start = nullptr;
  std::function<base::Task<uint64_t>()> hash_start_inputs = nullptr;
};

}  // namespace tholos::node
