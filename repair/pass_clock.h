// PassClock: keeps the ledger's list of the times at which the node's pass clock may have fallen (docs/internals/healing.md).
//
// Confined to shard 0.
#pragma once

#include <cstdint>

#include "repair/context.h"
#include "repair/ledger.h"

namespace tholos::repair {

class PassClock {
 public:
  PassClock(Context& context, Ledger& ledger) : context_(context), ledger_(ledger) {}

  // Before the first write. `mark` is the node's highest progress mark.
  base::Task<void> Start(int64_t mark);
  // The node had lost its marks from `first` to `last`, so its starts since then come after all of those.
  void NoteLostMarks(int64_t first, int64_t last);
  // Call this about once a second. A pass clock in the future falls to the highest proof. After an hour it falls to the
  // present, and so do the floor and the proofs.
  base::Task<void> Watch();

 private:
  void StartAfterResume(int64_t mark);
  base::Task<void> Fall(int64_t seconds, int64_t floor_seconds);

  Context& context_;
  Ledger& ledger_;
  base::MonotonicTime was_right_;
  base::MonotonicTime next_check_;
};

// Returns a progress mark that the node has reached, after its last start if it can. It seldom changes, so ledgers stay small.
int64_t MarkForPass(const NodeRecord& node);

}  // namespace tholos::repair
