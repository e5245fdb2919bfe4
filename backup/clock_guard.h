// ClockGuard: notices steps of the wall clock, by comparing it with the monotonic clock.
//
// Gossip finds one wrong clock only after a while, and never a step of all clocks. After a step the time is therefore in
// doubt for a while, and no log or backup may be filed under it.
#pragma once

#include <cstdint>
#include <optional>

#include "base/clock.h"
#include "gossip/skew_view.h"

namespace tholos::backup {

// Confined to one loop, and called at least every few seconds.
class ClockGuard {
 public:
  // Gossip finds out within this time whether the clock is wrong.
  static constexpr absl::Duration kDoubt = absl::Seconds(30);

  ClockGuard(const base::Clock& clock, const gossip::SkewView& skew)
      : clock_(clock),
        skew_(skew),
        offset_micros_(Offset()),
        trusted_offset_micros_(offset_micros_) {}

  bool SteppedWithin(absl::Duration time);
  bool InDoubt() { return SteppedWithin(kDoubt); }
  // The wall time, without the steps that are in doubt or that gossip has found wrong.
  int64_t SteadyMicros() const { return (clock_.Now().nanos / 1000) + trusted_offset_micros_; }

 private:
  int64_t Offset() const { return clock_.WallMicros() - (clock_.Now().nanos / 1000); }

  const base::Clock& clock_;
  const gossip::SkewView& skew_;
  int64_t offset_micros_;
  int64_t trusted_offset_micros_;
  std::optional<base::MonotonicTime> stepped_at_;
};

}  // namespace tholos::backup
