// Seeded bugs of a replica, one a flag, as coordinator/faults.h has them for coordinators.
#pragma once

#include "base/seeded_bug.h"

namespace tholos::replica {

struct Faults {
  using Bug = base::SeededBug;
  Bug digest_ignores_column;  // of every row the cell with the largest column id
  Bug digest_ignores_expiry;  // when a value expires or expired, and its TTL
  Bug old_plans_taken;        // also those that were made before the ring changed
  Bug promises_forgotten;     // of ballots: they are given, and not kept
  Bug older_accepted;         // proposals of older ballots than the one it promised
  Bug promise_after_rows;     // the rows are read before it is given
  Bug rows_not_compared;      // a proposal without a prepare round is accepted on other rows
  Bug state_not_compared;     // or after a proposal that its proposer has not seen
  Bug truncated_writes_kept;  // a write of an earlier storage generation enters the current one
};

inline constexpr Faults kNoFaults;

}  // namespace tholos::replica
