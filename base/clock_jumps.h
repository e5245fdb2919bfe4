// Steps of the wall clock, which show when it is compared with the monotonic clock.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/clock.h"

namespace tholos::base {

// Both clocks of a node at one time.
struct ClockReading {
  static ClockReading Of(const Clock& clock) { return {clock.Now(), clock.WallMicros()}; }
  int64_t offset_micros() const { return wall_micros - (monotonic.nanos / 1000); }

  MonotonicTime monotonic;
  int64_t wall_micros = 0;
};

// What does not count as a jump.
struct ClockTolerance {
  absl::Duration step;
  double slew = 0;  // A time daemon may correct the clock by this share of the elapsed time.
};

// Returns how far the wall clock has jumped ahead (back: below zero), or zero. A machine that has slept has jumped ahead.
absl::Duration JumpBetween(ClockReading before, ClockReading after, ClockTolerance tolerance);

// Remembers the jumps between the readings that it is given. A restart forgets them.
class ClockJumps {
 public:
  explicit ClockJumps(ClockTolerance tolerance, std::optional<ClockReading> first = std::nullopt)
      : tolerance_(tolerance), last_(first) {}

  // Returns the jump since the last reading.
  absl::Duration Observe(ClockReading now);
  // The rest is as of the last reading. REQUIRES: there is one.
  const ClockReading& last() const { return *last_; }
  bool JumpedWithin(absl::Duration time) const {
    return !jumps_.empty() && last_->monotonic - jumped_at_ < time;
  }
  // How much the wall clock has gained by jumps since it showed this time. In doubt the result is too large.
  int64_t GainedMicrosSince(int64_t wall_micros) const;

 private:
  struct Jump {
    int64_t from_micros = 0;    // The clock showed at most this time before the jump.
    int64_t offset_micros = 0;  // before the jump
  };

  const ClockTolerance tolerance_;
  std::optional<ClockReading> last_;
  MonotonicTime jumped_at_;
  std::vector<Jump> jumps_;
};

}  // namespace tholos::base
