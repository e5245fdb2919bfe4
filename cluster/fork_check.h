// ForkCheck: stops a node whose metadata log has another history than its cluster's.
//
// Raft assumes that a voter keeps what it has stored. If a majority of the voters is rolled back, they commit
// other entries in the place of those that they have lost, and a node that still has the old ones never notices:
//
//     nodes 1 and 2     #7 ── rolled back ── #8 a leader's ── #9
//     node 3            #7 ───────────────── #8 TRUNCATE ──── #9
//
// A node asks all members before it takes part in the log, and one member every few seconds afterwards. At its
// start it also fetches the entries that a peer has beyond its own, which prevents the fork if that peer runs.
//
//   kLogHash   log id (16) | sender (16) | epoch  ->  receiver (16) | its term | its epoch |
//                                                     hash at the smaller epoch (0: unknown) | sender is a member |
//                                                     term of the entry after the sender's epoch
//
// The numbers are varints. Shard 0 only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/async/event.h"
#include "base/clock.h"
#include "base/job_runner.h"
#include "cluster/metadata_log.h"

namespace tholos::cluster {

// How a member's log compares with this node's.
struct LogComparison {
  ring::NodeId node;
  base::Endpoint address;
  raft::Position last;  // of the entries that it has applied
  uint64_t compared_epoch = 0;
  bool differs = false;
  bool lists_this_node = true;
};

// Returns a member to whose history this node must give way, or null. The history of more nodes prevails,
// and of equally many the newer one. This is pure.
const LogComparison* PrevailingPeer(const LogComparison& self,
                                    const std::vector<LogComparison>& peers);

class ForkCheck {
 public:
  struct Options {
    std::string directory;
    ring::NodeId self;
    std::function<void(const absl::Status&)> on_fatal_error;
    base::SeededBugs faults;
  };
  struct Deps {
    const base::Clock& clock;
    base::FileSystem& fs;
    base::Log& log;
    rpc::Transport& transport;
    MetadataLog& metadata;
  };
  // Before the transport starts.
  ForkCheck(Options options, Deps deps);

  // After the transport has started, and before the log does. The first only asks the peers, and the second acts on their
  // responses. kFailedPrecondition says how to go on.
  base::Task<absl::Status> CompareAtStart();
  base::Task<absl::Status> CheckAtStart();
  void Start(base::JobRunner& jobs);

 private:
  using Peer = std::pair<ring::NodeId, base::Endpoint>;

  base::Task<void> CompareWithNext(size_t& turn, base::Job& job);
  std::vector<Peer> Peers() const;
  raft::Position LastApplied() const;
  base::Task<absl::StatusOr<std::string>> Answer(rpc::Incoming message);
  base::Task<std::optional<LogComparison>> Compare(Peer peer);
  base::Task<std::vector<LogComparison>> CompareAll();
  base::Task<absl::Status> Judge(const std::vector<LogComparison>& peers);

  const Options options_;
  const Deps deps_;
  std::vector<LogComparison> at_start_;
};

}  // namespace tholos::cluster
