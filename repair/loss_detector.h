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
// The node serves no reads until its peers have answered or two seconds have passed, and it keeps asking
// those that were silent. The loss of only the last second's writes can go unnoticed. The full pass that
// follows every crash (ledger.h) then restores them.
//
//   kProgress   sender (16) | receiver (16) | mark (8; 0: only asking)  ->  highest mark before (8) | epoch (8)
//
// Confined to shard 0.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "repair/context.h"
#include "repair/ledger.h"
#include "replica/own_table.h"
#include "replica/replica.h"

namespace tholos::repair {

class LossDetector {
 public:
  LossDetector(Context& context, Ledger& ledger, replica::CatchUp catch_up);

  // Before the transport starts. With `assume_loss` the node does not trust any of its data.
  base::Task<absl::Status> Load(bool assume_loss);
  // After the node has caught up with its cluster, and before it serves.
  base::Task<void> Verify();
  // Runs until the node stops.
  base::Task<void> Run();

  base::Task<absl::StatusOr<std::string>> Answer(rpc::Incoming message);

 private:
  struct Witness {
    int64_t sent = 0;       // No higher mark can have reached it from what this node knows of.
    int64_t confirmed = 0;  // It has this one.
    bool answered = false;  // If false, it is only asked, so that no new mark hides an old one.
  };
  struct Loss {
    int64_t kept_until = 0;  // The node has all that it wrote before this mark.
    int64_t remembered = 0;
    uint64_t epoch = 0;
    base::Endpoint witness;
  };

  base::Task<void> Exchange(absl::Duration time);
  base::Task<void> Tell(ring::NodeId node, base::Endpoint address, absl::Duration time);
  base::Task<absl::Status> WriteMark();
  base::Task<absl::Status> OpenGaps();
  base::Task<void> SavePeers();

  Context& context_;
  Ledger& ledger_;
  const replica::CatchUp catch_up_;
  replica::OwnTable table_;
  std::vector<std::string> keys_;  // One row on each shard.

  int64_t mark_ = 0;         // durable on all shards
  int64_t unsent_from_ = 0;  // what a witness that this process has not met may know
  std::map<ring::NodeId, Witness> witnesses_;
  bool was_answered_ = false;
  std::optional<Loss> loss_;  // found, and not yet in the ledger

  std::map<ring::NodeId, int64_t> peers_;  // their highest marks
  bool peers_changed_ = false;
};

}  // namespace tholos::repair
