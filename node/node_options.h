// What a node is started with: its settings, and what connects it to the program around it. Only the sources that fill in or read these
// options include this file, so that a new setting rebuilds little.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/async/task.h"
#include "base/seeded_bugs.h"
#include "cluster/access.h"
#include "cql/audit.h"
#include "node/settings.h"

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

struct NodeOptions : Settings {
  NodeOptions() = default;
  explicit NodeOptions(const Settings& settings) : Settings(settings) {}

  std::string release;  // as peers show it; empty: the version without a commit
  // The node empties a data directory that nobody needs (cluster/fresh_start.h).
  bool may_start_fresh = false;
  bool is_embedded = false;           // It refuses the directory of a node that has peers.
  rpc::Resolver* resolver = nullptr;  // outlives the node; null: all seeds are addresses
  // The cluster goes on without this node: it is to be stopped. On shard 0.
  std::function<void()> on_left;
  // A decommission calls it on shard 0, and ends only after it has returned true: no driver has a request here any more.
  std::function<bool()> drain_drivers;
  // The node is in the wrong cluster (cluster/peer_check.h): it is to be stopped. On shard 0.
  std::function<void(const absl::Status&)> on_fatal_error;
  // What the reads that this node coordinates may hold on all shards, and its answers to peers as well. 0: the defaults.
  uint64_t read_bytes_max = 0;
  uint64_t request_memory_max =
      0;  // what one request may build (cql/statement_memory.h). 0: the default
  int64_t watch_bytes_max = 0;      // what the watches of a shard may hold. 0: as much as its reads
  bool keeps_reserve_file = false;  // storage/disk/disk_budget.h
  uint64_t metadata_entries_kept = 1000;  // of the metadata log, behind its snapshot
  // What it demands of clients. Nothing: it has no ports for them, and the cluster's demand does not apply.
  std::optional<cluster::Access> access;
  bool permissions_by_default = false;  // No setting has asked for them.
  cql::AuditLog* audit = nullptr;       // outlives the node; null: none
  base::SeededBugs faults;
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
  uint64_t merged_stream_bytes_min = 256 << 10;  // cluster/ring_mover.h
  // Whether the drivers' port is open, from any thread. Null: the node has none.
  std::function<bool()> takes_drivers = nullptr;
  // Its commit log has failed, and the disk works again: it is to be stopped and started. On shard 0.
  std::function<void()> restart = nullptr;
  // The same for `tholos restart`, and why that would not work now. Either may be null.
  std::function<void()> restart_for_operator = nullptr;
  std::function<std::string()> restart_obstacle = nullptr;
  uint32_t known_format_level = 0;  // Simulations pose as an earlier release with it. 0: this one's
  std::shared_ptr<encryption::Keyring> keyring;  // Null: nothing is encrypted.
  // Reads the key file into the keyring again. It is called on shard 0, and may be null.
  std::function<base::Task<absl::Status>()> reload_keys = nullptr;
  // Both or neither are null. They are called on shard 0. The hash changes with the files that a start reads.
  std::function<base::Task<absl::StatusOr<NextStart>>()> rehearse_start = nullptr;
  std::function<base::Task<uint64_t>()> hash_start_inputs = nullptr;
};

}  // namespace tholos::node
