// What the parts of Watch use of their node.
#pragma once

#include "base/log.h"
#include "coordinator/coordinator.h"
#include "cql/processor.h"
#include "cql/query_processor.h"
#include "replica/repair_state.h"
#include "replica/replica.h"
#include "rpc/transport.h"

namespace tholos::watch {

// A shard serves one stream for each kStreamBytes of its part of the node's budget for reads.
inline constexpr int64_t kStreamBytes = 4 << 10;
inline constexpr int64_t kStreamsMax = 100'000;

// All references outlive the service.
struct Context {
  ring::NodeId self;
  base::SeededBugs faults;
  const base::Clock& clock;
  base::Random& random;
  base::Executor& executor;
  base::Metrics& metrics;
  base::Log& log;
  rpc::Transport& transport;
  const ring::ClusterStateHolder& cluster;
  storage::Engine& engine;
  const replica::RepairState& repair;
  coordinator::Coordinator& coordinator;
  cql::Processor& queries;
  replica::CatchUp catch_up;
  // Returns an epoch that is at least as late as all that the cluster has committed. It runs on shard 0.
  std::function<base::Task<absl::StatusOr<uint64_t>>(base::Deadline)> committed_epoch;
  int64_t held_bytes_max = 0;  // of the responses that wait for their consumers, on each shard
  int64_t streams_max = kStreamsMax;  // on each shard
  // Decides which values have expired. It must rather lag: nothing would take back a delete that a wrong clock has caused.
  std::function<int64_t()> now_seconds;
};

}  // namespace tholos::watch
