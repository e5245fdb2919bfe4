// What is known to be on all replicas.
#pragma once

#include <cstdint>

#include "data/key.h"
#include "data/schema/schema.h"

namespace tholos::storage {

// A tombstone is purged only when what it shadows can no longer come from another replica: when it
// is older than gc_grace, and older than what repair has reconciled, where somebody keeps track of
// that. Thread-safe.
class ReconciledHorizon {
 public:
  virtual ~ReconciledHorizon() = default;
  // Everything of the tokens [first, last] that was written before this wall second is on all
  // replicas.
  virtual int64_t ReconciledUpTo(const data::TableId& table, data::Token first,
                                 data::Token last) const = 0;
  // Returns a wall second that has certainly passed, when the clock shows `wall_seconds`. Compaction
  // expires and purges by it.
  virtual int64_t TrustedSeconds(int64_t wall_seconds) const { return wall_seconds; }
  // False while a node may still run, or go back to, a release that cannot open SSTables with a merged expiry or partition marks.
  virtual bool AllReadNewestStatistics() const { return true; }
};

}  // namespace tholos::storage
