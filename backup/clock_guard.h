// ClockGuard: after a step of the wall clock, no log or backup may be filed under its time for a while.
//
// Gossip finds one wrong clock only after some seconds, and never a step of all clocks.
#pragma once

#include "backup/manifest.h"
#include "base/clock_jumps.h"
#include "gossip/skew_view.h"

namespace tholos::backup {

inline constexpr base::ClockTolerance kClockTolerance{absl::Microseconds(kClockErrorMicros)};

// Confined to one loop, and called at least every few seconds.
class ClockGuard {
 public:
  // Gossip finds out within this time whether the clock is wrong.
  static constexpr absl::Duration kDoubt = absl::Seconds(30);

  ClockGuard(const base::Clock& clock, const gossip::SkewView& skew) : clock_(clock), skew_(skew) {}

  bool SteppedWithin(absl::Duration time) {
    jumps_.Observe(base::ClockReading::Of(clock_));
    if (!jumps_.JumpedWithin(kDoubt))
      trusted_offset_micros_ = jumps_.last().offset_micros() - skew_.ErrorMicros();
    return jumps_.JumpedWithin(time);
  }
  bool InDoubt() { return SteppedWithin(kDoubt); }
  // The wall time, without the steps that are in doubt or that gossip has found wrong.
  int64_t SteadyMicros() const { return (clock_.Now().nanos / 1000) + trusted_offset_micros_; }

 private:
  const base::Clock& clock_;
  const gossip::SkewView& skew_;
  base::ClockJumps jumps_{kClockTolerance, base::ClockReading::Of(clock_)};
  int64_t trusted_offset_micros_ = jumps_.last().offset_micros();
};

}  // namespace tholos::backup
