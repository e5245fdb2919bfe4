// Follower: keeps this node at the newest epoch that it hears of. Every message between nodes carries
// its sender's epoch, and gossip tells those of all; a larger one than this node's makes it ask the
// sender for what it lacks, at once. (Voters of the log hear of changes from its leader, too.)
//
//   who acts on a message of epoch e          CatchUp(e, sender): returns when e is in force here
//   who changed something                     TellAll(e): returns when e is in force on all live nodes
#pragma once

#include <cstdint>

#include "base/async/task.h"
#include "base/executor.h"
#include "base/job_runner.h"
#include "base/seeded_bugs.h"
#include "cluster/in_force.h"
#include "cluster/metadata_log.h"
#include "gossip/gossiper.h"
#include "rpc/transport.h"

namespace tholos::cluster {

// What a node tells by gossip; 0: nothing yet.
uint64_t EpochOf(const gossip::EndpointState& state);

class Follower {
 public:
  struct Deps {
    base::Executor& executor;
    rpc::Transport& transport;
    gossip::Gossiper& gossiper;
    MetadataLog& log;
    InForce& in_force;
    const base::SeededBugs& faults;
  };
  Follower(Deps deps, base::Metrics& metrics, base::Log& log);
  ~Follower();

  // Before the transport starts.
  void RegisterHandlers();
  void Start();
  base::Task<void> Stop();

  // From any shard. kDeadlineExceeded, or what keeps this node from it.
  base::Task<absl::Status> CatchUp(uint64_t epoch, base::Endpoint from, base::Deadline deadline);
  // The same with whatever `peer` has.
  base::Task<absl::Status> CatchUpWith(base::Endpoint peer, base::Deadline deadline);

  struct Reached {
    size_t asked = 0;  // other nodes that are alive
    size_t there = 0;
    std::vector<ring::NodeId> away;  // those that are not, as far as this node knows
  };
  // Shard 0 only. Afterwards every live node also knows that the others are there, which is what clients
  // take for agreement on the schema. Nodes found dead meanwhile are not waited for.
  base::Task<Reached> TellAll(uint64_t epoch, base::Deadline deadline);

 private:
  void Heard(uint64_t epoch, const base::Endpoint& from);
  void OnEvent(const gossip::PeerEvent& event);
  base::Task<absl::Status> Follow(base::Endpoint& from, size_t& attempts);
  std::vector<base::Endpoint> Ahead() const;
  base::Task<absl::Status> CatchUpHere(uint64_t epoch, base::Endpoint from,
                                       base::Deadline deadline);
  base::Task<absl::Status> CatchUpWithHere(base::Endpoint peer, base::Deadline deadline);
  base::Task<bool> Tell(ring::NodeId id, uint64_t epoch, base::Deadline deadline);
  base::Task<absl::StatusOr<std::string>> HandleEpoch(rpc::Incoming incoming);

  const Deps deps_;
  bool started_ = false;
  uint64_t heard_ = 0;  // the largest epoch of others
  bool following_ = false;
  base::Gate gate_;
  base::JobRunner jobs_;
  // Dies with this object: posts that are under way look at it first.
  std::shared_ptr<bool> here_ = std::make_shared<bool>(true);
};

}  // namespace tholos::cluster
