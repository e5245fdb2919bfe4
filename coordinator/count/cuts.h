// CounterCuts: how the nodes agree that old counter shards are final.
//
// A cut is a timestamp. It is *proved* when no shard that was born at or before it can get another
// version, and every version is on a replica. A read at ALL then finds the final count of these
// shards, and they can be folded (folder.h). The proof is two rounds to all members of the cluster:
//
//   1  Every node stores the cut, and counts under a new identity if its own is older.
//   2  Every node confirms it, and reports that no round of an older identity is in progress and that
//      it holds no hints.
//
// A node that is restored from an old disk has forgotten the cut, so every process asks its peers
// before it counts. If it restarts before round 1 is complete, round 2 reaches the new process.
// docs/internals/decisions/counter-shards.md has the whole argument.
//
//   kCounterCut   cut (fixed64; 0 only asks)   ->   CutReport
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/async/task.h"
#include "coordinator/count/incarnation.h"
#include "coordinator/shard_context.h"
#include "rpc/transport.h"

namespace tholos::coordinator {

// Encoded as three fixed64 and one byte, in this order.
struct CutReport {
  data::Timestamp cut = 0;  // the largest that the node knows
  int64_t wall_micros = 0;
  uint64_t epoch = 0;
  bool quiet = false;  // as described for round 2
  friend bool operator==(const CutReport&, const CutReport&) = default;
};
std::string EncodeCutReport(const CutReport& report);
// kDataLoss if it is malformed.
absl::StatusOr<CutReport> DecodeCutReport(std::string_view bytes);

// Confined to its shard.
class CounterCuts {
 public:
  CounterCuts(ShardContext& shard, CounterIncarnation& incarnation)
      : shard_(shard), incarnation_(incarnation) {}

  CounterIncarnation& incarnation() { return incarnation_; }

  // Learns the cut from the live peers, unless this process has done so. Returns kOverloaded if no
  // peer answers and `needs_peer` is set. An increment that needs no other node goes on without.
  base::Task<absl::Status> Learn(bool needs_peer, base::Deadline deadline);

  // The largest cut that this shard has proved, or 0. Every smaller cut is proved with it.
  data::Timestamp proved() const { return proved_; }
  // Tries to raise proved() to at least `wanted`. It may stay less, because a cut is never ahead of
  // the cluster's time. Fails if a node is down, silent or not quiet; try again later.
  base::Task<absl::Status> Prove(data::Timestamp wanted);

  // Answers kCounterCut.
  base::Task<absl::StatusOr<std::string>> Answer(rpc::Incoming message);

 private:
  // One attempt to learn the cut, shared by the increments that wait for it.
  struct Inquiry {
    size_t pending = 0;
    bool answered = false;
    base::Deadline patience;  // for the peers after the first
    base::Event first;        // a peer has answered, or none will
    base::Event all;
  };

  base::Task<absl::Status> Inquire(bool needs_peer, base::Deadline deadline);
  void BeginInquiry();
  base::Task<void> InquireOf(ring::NodeId peer, std::shared_ptr<Inquiry> inquiry);
  base::Task<absl::StatusOr<std::vector<CutReport>>> AnnounceToAll(ring::ClusterState::Ptr state,
                                                                   data::Timestamp cut);
  base::Task<absl::StatusOr<CutReport>> Announce(ring::NodeId node, data::Timestamp cut);
  base::Task<absl::StatusOr<CutReport>> Respect(data::Timestamp cut, base::Deadline deadline);

  ShardContext& shard_;
  CounterIncarnation& incarnation_;
  std::shared_ptr<Inquiry> inquiry_;  // null: none is in progress
  data::Timestamp proved_ = 0;
};

}  // namespace tholos::coordinator
