// What the operations of one shard share, by purpose. Functions take the parts that they need.
//
// All of it is confined to its shard, except for what it refers to.
#pragma once

#include "base/async/scope.h"
#include "base/async/semaphore.h"
#include "base/clock.h"
#include "base/log.h"
#include "coordinator/cluster_view.h"
#include "coordinator/commit_fence.h"
#include "coordinator/hints/hint_store.h"
#include "coordinator/options.h"
#include "coordinator/partition_rates.h"
#include "coordinator/read/latency_estimate.h"
#include "coordinator/read/read_memory.h"
#include "coordinator/read/read_sharing.h"
#include "coordinator/read/table_policy.h"
#include "coordinator/replica_client.h"
#include "coordinator/replica_queues.h"
#include "coordinator/request_metrics.h"
#include "coordinator/timestamp_ceiling.h"
#include "coordinator/write/forward.h"
#include "gossip/skew_view.h"
#include "replica/timestamp_source.h"

namespace tholos::coordinator {

// How writes are ordered, and whether this node's clock can be trusted with it.
struct Timekeeping {
  const base::Clock& clock;
  const gossip::SkewView& skew;
  replica::TimestampSource& source;
  TimestampCeiling& ceiling;
  const absl::Duration ahead_max;  // CoordinatorOptions::timestamp_ahead_max
  base::Counter& refused;          // writes, for the clock's sake
};

// How much may be under way. Beyond it the answer is kOverloaded.
struct Room {
  base::Semaphore in_flight;  // requests, by bytes
  ReplicaQueues replicas;
  PartitionRates partitions;
};

// What is under way: for those who wait until it has settled, or has ended.
struct Work {
  base::Gate requests;     // that somebody awaits
  base::Scope background;  // what goes on after they were answered
  base::Deadline last_deadline = base::Deadline::Infinite();  // set when the node begins to stop
};

struct ReadState {
  // This bounds the messages of read repair in flight. One of the largest fits.
  static constexpr int64_t kRepairBytesMax = 18 << 20;

  ReadMemory memory;
  ReadSharing sharing;
  ReadSizes sizes;
  LatencyEstimate latency;
  ExtraBudget speculation;
  TablePolicies policies;
  base::Semaphore repairs{kRepairBytesMax};
};

class Writer;

struct WriteState {
  HintStore& hints;
  Forwarder& forwarder;
  Writer& writer;
};

// Slow requests are logged with at most one line a second.
struct SlowLog {
  base::Log& log;
  base::MonotonicTime quiet_until;
};

struct ShardContext {
  const CoordinatorOptions& options;
  const base::Clock& clock;
  const ReplicaClient& replicas;
  RequestMetrics metrics;
  ClusterView cluster;
  SlowLog slow;
  WriteState writes;
  Timekeeping time;
  Room room{.in_flight{base::Semaphore::ByOwner{options.in_flight_bytes_max}},
            .replicas{clock},
            .partitions{options.partition_rates}};
  ReadState reads{.memory{options.read_bytes_max, metrics.read_bytes, metrics.read_bytes_max},
                  .sharing{options.faults}};
  Work work{};
  CommitFence commits{clock};
};

}  // namespace tholos::coordinator
