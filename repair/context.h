// What all parts of repair stand on. Everything in it outlives them.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/job_runner.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/random.h"
#include "base/seeded_bugs.h"
#include "cluster/repair_notice.h"
#include "gossip/liveness.h"
#include "repair/options.h"
#include "repair/trusted_clock.h"
#include "replica/repair_state.h"
#include "ring/cluster_state.h"
#include "rpc/transport.h"
#include "storage/engine.h"

namespace tholos::repair {

using replica::TokenSet;

struct Context {
  Options options;
  base::SeededBugs faults;
  std::string directory;  // The node's data directory.
  ring::NodeId self;
  uint64_t mutation_bytes_max = 0;
  absl::Duration clock_skew_max;

  const base::Clock& clock;
  base::Random& random;
  base::Executor& executor;
  base::FileSystem& fs;
  base::Log& log;
  base::Metrics& metrics;
  rpc::Transport& transport;
  const ring::ClusterStateHolder& cluster;
  const gossip::LivenessView& liveness;
  // Whether the operator removes or replaces the node as dead. On shard 0.
  std::function<bool(const ring::NodeId&)> is_lost;
  // Whether the node is a replica of the keyspace that has not streamed its data yet. On shard 0.
  std::function<bool(const ring::NodeId&, const std::string& keyspace)> is_unstreamed;
  // Takes a snapshot that expires after some time. On shard 0.
  std::function<base::Task<absl::Status>(data::TableId, std::string name, absl::Duration)> snapshot;
  // What the live peers gossip. On shard 0.
  std::function<std::vector<cluster::RepairNotice>()> notices;
  std::function<int64_t()> hint_bytes;  // of the hints that this node holds
  // Drops a table of entries, so that its view is built again. On shard 0.
  std::function<base::Task<absl::Status>(data::TableId entries)> rebuild_view;
  TrustedClock time;

  // The engine needs the horizon, so it is opened after this is made, and set before anything runs.
  storage::Engine* engine = nullptr;
  replica::RepairState state = {};
  base::JobRunner runner{metrics, log};  // on shard 0
  std::atomic<bool> stop_flag = false;   // Background loops read this instead of runner.stopping().

  int64_t NowSeconds() const { return time.Seconds(); }
  int64_t MonotonicMillis() const { return clock.Now().nanos / 1'000'000; }
};

}  // namespace tholos::repair
