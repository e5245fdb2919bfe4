// ReplicaPlan: which replicas a request goes to and how many must answer. A pure function of the
// level, the strategy, the replicas and who is believed alive.
//
// A level counts answers in one or several *groups* of replicas:
//
//   ANY, ONE, TWO, THREE, QUORUM, ALL, SERIAL      all replicas are one group
//   LOCAL_ONE, LOCAL_QUORUM, LOCAL_SERIAL          those of the coordinator's datacenter; the
//   others
//                                                  get writes, and do not count
//   EACH_QUORUM under NetworkTopologyStrategy      a group for each datacenter with copies
//   EACH_QUORUM under SimpleStrategy               as QUORUM: it does not know datacenters
//
// The number comes from the strategy's factor (of the datacenter, for the last two), not from how
// many replicas there are. These are Cassandra's rules.
//
// While the ring changes, a token has an old and a new replica set (ring/cluster_state.h). Reads use
// one of them. A write must meet its level in both, each counted by itself under its own strategy,
// as in Raft's joint consensus. A node that is in both sets counts for both.
//
//   a b c -> b c d      QUORUM: 2 of a b c, and 2 of b c d      b and c suffice
//   a b c -> d          QUORUM: 2 of a b c, and d
//
// Cassandra adds the number of pending replicas to a single count instead. In the second example that
// is 3 of a b c d, which a, b and c meet alone, and the write is lost when they give the range up.
//
// The set that reads do not use may be too small for the level. Then all of its replicas are
// required. If it is too small in the coordinator's datacenter, a LOCAL level is counted over the
// replicas of all datacenters, so that a write survives the removal of the datacenter that took it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/seeded_bugs.h"
#include "coordinator/consistency.h"
#include "gossip/liveness.h"
#include "ring/cluster_state.h"

namespace tholos::coordinator {

// How long replicas took lately; of one that is not here nothing is known. See ReplicaLatencies.
using LatencyMap = std::map<ring::NodeId, absl::Duration>;

struct PlanInput {
  ConsistencyLevel level = ConsistencyLevel::kQuorum;
  const ring::ReplicationStrategy& strategy;
  const ring::TokenReplicas& replicas;
  const std::vector<std::string>& datacenters;  // ClusterState::datacenters()
  const gossip::LivenessView::Set& alive;
  ring::NodeId self;  // counts as alive
  ring::DatacenterId own_datacenter = ring::kNoDatacenter;
  const LatencyMap* latencies = nullptr;  // nullptr: all alike
  const base::SeededBugs& faults = base::kNoSeededBugs;
  const gossip::LivenessView::Set* avoided = nullptr;  // These come after all others.
};

struct ReplicaPlan {
  // Counts towards nothing.
  static constexpr int kNoGroup = -1;

  struct Target {
    ring::NodeId node;
    ring::DatacenterId datacenter = 0;
    int16_t group = 0;
    bool pending = false;  // it does not have all of the data yet
    // During a ring change, the answer to a write also counts in this group of the other replica set.
    int16_t other_group = kNoGroup;

    bool CountsIn(size_t which) const {
      return group == static_cast<int>(which) || other_group == static_cast<int>(which);
    }
    bool counts() const { return group != kNoGroup || other_group != kNoGroup; }
    friend bool operator==(const Target&, const Target&) = default;
  };

  // Live replicas, the preferred ones first: this node, if it is one; the others of its datacenter;
  // those further away. Among equals those that answered faster, and then in ring order: only a
  // clear difference counts (LatencyClass), or all coordinators would turn to the same replica.
  // Writes go to all of them. Reads go to the first of each group; the rest are spares.
  std::vector<Target> targets;
  // Dead replicas in ring order, natural ones before pending ones: each gets a hint of a write.
  std::vector<ring::NodeId> dead;
  ring::DatacenterId own_datacenter = ring::kNoDatacenter;
  // The answers that each group needs.
  absl::InlinedVector<uint32_t, 2> needs;

  uint64_t epoch = 0;         // of the cluster state that it was made by; 0: not said
  bool local_serial = false;  // as in replica::Request

  uint32_t required() const;  // of all groups
  // "QUORUM needs 2 of [a b] c": for traces and tests. Nodes by their ids' first 8 digits.
  std::string ToString() const;
  friend bool operator==(const ReplicaPlan&, const ReplicaPlan&) = default;
};

// Latencies in classes that are three times apart, from a millisecond on: 0, 1, 2, ...
int LatencyClass(absl::Duration latency);

// kUnavailable (typed; required and alive, of the group that lacks) if in some group fewer replicas
// live than the level requires. Not for ANY: a hint for a dead replica suffices, so only an empty
// replica set is too little. kInvalid for the SERIAL levels: those are of conditional writes.
absl::StatusOr<ReplicaPlan> PlanWrite(const PlanInput& input);
// This plans the rounds of a conditional write, at SERIAL or LOCAL_SERIAL. It works as PlanWrite
// does, but leaves out the replicas that do not count at LOCAL_SERIAL because they are in another
// datacenter.
absl::StatusOr<ReplicaPlan> PlanDecision(const PlanInput& input);
// As above, of natural replicas alone; those that do not count are left out. kInvalid for ANY,
// which no read can have.
absl::StatusOr<ReplicaPlan> PlanRead(const PlanInput& input);

}  // namespace tholos::coordinator
