// ClockJumps: remembers where the wall clock has jumped, so that the jumps do not count as the age of a snapshot.
//
// It makes no difference whether the clock was wrong before a jump or after it. A restart forgets all jumps.
#pragma once

#include <cstdint>
#include <vector>

#include "base/time.h"

namespace tholos::backup {

class ClockJumps {
 public:
  ClockJumps(int64_t wall_micros, base::MonotonicTime now);

  // Call this every few seconds. Returns whether the clock has jumped since the last call, in either direction.
  bool Observe(int64_t wall_micros, base::MonotonicTime now);
  // How much the wall clock has gained by jumps since it showed this time. In doubt the result is too large.
  int64_t GainedMicrosSince(int64_t wall_micros) const;

 private:
  struct Jump {
    int64_t from_micros = 0;    // The clock showed at most this time before the jump.
    int64_t offset_micros = 0;  // before the jump
  };

  int64_t offset_micros_;  // the wall time less the monotonic time
  std::vector<Jump> jumps_;
};

}  // namespace tholos::backup
