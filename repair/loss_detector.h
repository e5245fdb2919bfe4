// LossDetector: notices that this node no longer has writes that it acknowledged, because its directory was
// put back to an earlier copy or its commit log was cut.
//
// After any write, the node appends a progress mark to the commit log of each shard, and then tells it to
// a few peers. A mark is a wall time in microseconds that only grows. A peer that remembers a higher mark
// than the node can have sent proves the loss:
//
//   node   write, mark 5 | write, mark 9 | rolled back | starts with mark 5: "what is my highest?"
//   peer           5               9                      "9"  ─> every table becomes a gap
//
// The node serves no reads until its peers have answered or two seconds have passed. It keeps asking those
// that were silent, also after further restarts. Until they answer it does not vote in Paxos, unless another
// peer vouches for it: one that knows its last mark, and has run without a pause since it heard that mark.
//
// The ledger has a recent mark too, which shows a cut commit log without any peer. The loss of only the last
// second's writes can go unnoticed. The full pass that follows every crash (ledger.h) then restores them.
//
//   kProgress   sender (16) | receiver (16) | mark (8)  ->  highest mark before (8) | epoch (8) | [awake (1)]
//
// The marks 0 and -1 only ask. The answer to -1 tells whether the peer has run since it heard the mark.
// The mark -2 is followed by the receiver's highest mark (8). A node sends it before it stops with a forked metadata log.
//
// Confined to shard 0.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "repair/context.h"
#include "repair/ledger.h"
#include "repair/pass_clock.h"
#include "replica/own_table.h"
#include "replica/replica.h"

namespace tholos::repair {

class LossDetector {
 public:
  LossDetector(Context& context, Ledger& ledger, replica::CatchUp catch_up);

  // Before the transport starts. With `assume_loss` the node does not trust any of its data.
  // `marks_were_removed`: the directory of their table was taken away after a clean stop.
  base::Task<absl::Status> Load(bool assume_loss, bool marks_were_removed);
  // After the node has caught up with its cluster, and before it serves.
  base::Task<void> Verify();
  void Start();
  // After the runner has stopped.
  base::Task<void> Stop();
  // This node will not join its peers, which may have been rolled back. They could never ask it.
  base::Task<void> TellPeersTheirMarks();
  // The operator vouches for this start and all earlier ones. Silent peers are still asked when they return.
  base::Task<absl::Status> ConfirmDisk();

  base::Task<absl::StatusOr<std::string>> Answer(rpc::Incoming message);

 private:
  struct Witness {
    int64_t sent = 0;       // No higher mark can have reached it from what this node knows of.
    int64_t confirmed = 0;  // It has this one.
    bool answered = false;  // If false, it is only asked, so that no new mark hides an old one.
    base::MonotonicTime told = {};
    base::MonotonicTime next_question = {};  // of AskReturnedWitness
  };
  struct Loss {
    int64_t kept_until = 0;  // The node has all that it wrote before this mark.
    int64_t remembered = 0;
    uint64_t epoch = 0;
    base::Endpoint witness;
    bool of_ledger = false;
    bool end_is_known = false;  // Only a witness that has run without a pause knows the last mark.
    // The ledger has all starts before this mark. It can be above kept_until: a cut commit log leaves the ledger.
    int64_t copy_mark = 0;
  };

  base::Task<absl::Status> Run();
  base::Task<void> Exchange(absl::Duration time);
  base::Task<absl::StatusOr<std::string>> Send(ring::NodeId node, base::Endpoint address,
                                               int64_t mark, absl::Duration time);
  base::Task<void> Tell(ring::NodeId node, base::Endpoint address, absl::Duration time);
  base::Task<void> AskReturnedWitness(ring::NodeId node, base::Endpoint address);
  void NoteLoss(const ring::NodeId& node, base::Endpoint address, int64_t sent_before,
                std::string_view answer);
  std::vector<const ring::NodeInfo*> WitnessesIn(const ring::ClusterState& state) const;
  void NoteSilentWitnesses();
  base::Task<absl::Status> SaveSilentWitnesses();
  void NoticePause();
  base::Task<absl::Status> WriteMark();
  base::Task<absl::Status> OpenGaps();
  base::Task<absl::Status> ReportLossBeyondRepair(ring::NodeId witness);
  base::Task<void> SavePeers();

  Context& context_;
  Ledger& ledger_;
  const replica::CatchUp catch_up_;
  PassClock pass_clock_;
  replica::OwnTable table_;
  std::vector<std::string> keys_;  // One row on each shard.

  int64_t mark_ = 0;         // durable on all shards
  int64_t unsent_from_ = 0;  // what a witness that this process has not met may know
  std::map<ring::NodeId, Witness> witnesses_;
  // The last mark but one before this start. A crash may have kept the last one from the peers.
  int64_t told_mark_ = 0;
  int64_t start_mark_ = 0;
  bool serves_ = false;  // Verify has asked the witnesses.
  bool vouched_ = false;
  std::set<ring::NodeId> unanswered_;  // These have not answered this process.
  std::set<ring::NodeId>
      needed_from_before_;  // Nobody has vouched for an earlier start in their place.
  bool silent_unsaved_ = false;
  std::optional<Loss> loss_;  // found, and not yet in the ledger

  std::map<ring::NodeId, int64_t> peers_;  // their highest marks
  std::set<ring::NodeId> heard_;           // These have told a mark since this process last paused.
  base::MonotonicTime awake_;
  bool peers_changed_ = false;
  base::MonotonicTime next_save_;
  absl::Status peers_saved_;
};

}  // namespace tholos::repair
