// A node that is being decommissioned passes on what only it holds: hints, batchlog entries and the
// list of ranges that need repair.
//
//   ring change switches      the leaving node stores nothing new: it forwards hints and batches
//                             (HintStore::Add, Batchlog), and drains those on its disk
//   the log's leader asks     the node sends its repair needs once nothing else is left, and says so
//   the change ends           so `tholos decommission` returns only when the machine can be turned off
//
// This file is the sending side, transfer_service.h the receiving one. The body of kTransfer (format
// level 6) is one byte for the kind and then:
//
//   1 hint           target (16) | created: wall microseconds (fixed64) | the write (replica/write.h)
//                    answer: 1 byte, whether the hint is durable; if not, its range needs repair
//   2 batch          the body of kBatchStore
//   3 repair needs   any number of: node (16) | table (16) | start, end, since (fixed64 each) | why (bytes)
//   4 is it done?    nothing; answer: 1 byte
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/seeded_bugs.h"
#include "coordinator/hints/repair_needs.h"
#include "gossip/liveness.h"
#include "replica/write.h"
#include "ring/cluster_state.h"
#include "rpc/transport.h"

namespace tholos::coordinator {

enum class TransferKind : uint8_t { kHint = 1, kBatch = 2, kRepairNeeds = 3, kIsDone = 4 };

// Usable from every shard. An error means that no node is known to have taken what was sent.
class TransferClient {
 public:
  struct Deps {
    const base::Clock& clock;
    rpc::Transport& transport;
    const ring::ClusterStateHolder& cluster;
    const gossip::LivenessView& liveness;
    ring::NodeId self;
    base::SeededBugs faults;
  };
  explicit TransferClient(Deps deps) : deps_(deps) {}

  // Whether this node's decommission can no longer be cancelled, and all peers know kTransfer.
  bool IsLeaving() const;

  // False: the peer had no room for the hint, and has listed its range as needing repair.
  base::Task<absl::StatusOr<bool>> SendHint(ring::NodeId target, replica::WritePtr write,
                                            int64_t created_micros) const;
  base::Task<absl::Status> SendBatch(std::string encoded) const;
  base::Task<absl::Status> SendRepairNeeds(std::vector<RepairNeed> needs) const;

  // Asks a leaving node whether it has transferred everything. False if it does not answer.
  base::Task<bool> IsDone(base::Endpoint leaving) const;

 private:
  // To the first live node that stays and takes it; those of this datacenter come first.
  base::Task<absl::StatusOr<std::string>> Send(std::string body, int64_t token) const;

  const Deps deps_;
};

}  // namespace tholos::coordinator
