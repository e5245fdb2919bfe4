#include "base/clock_jumps.h"

#include <algorithm>
#include <utility>

namespace tholos::base {

absl::Duration JumpBetween(ClockReading before, ClockReading after, ClockTolerance tolerance) {
  const absl::Duration gained = absl::Microseconds(after.offset_micros() - before.offset_micros());
  const absl::Duration slewed = (after.monotonic - before.monotonic) * tolerance.slew;
  return absl::AbsDuration(gained) > tolerance.step + slewed ? gained : absl::ZeroDuration();
}

absl::Duration ClockJumps::Observe(ClockReading now) {
  // Beyond this number the two oldest jumps become one, which gains at least as much.
  constexpr size_t kJumpsMax = 64;
  const ClockReading before = std::exchange(last_, now).value_or(now);
  const absl::Duration jump = JumpBetween(before, now, tolerance_);
  if (jump == absl::ZeroDuration()) return jump;
  // A jump back counts too. The next jump may begin before the times that the clock had already shown.
  jumped_at_ = now.monotonic;
  jumps_.push_back({now.wall_micros - absl::ToInt64Microseconds(jump), before.offset_micros()});
  if (jumps_.size() > kJumpsMax) {
    jumps_[1] = {std::max(jumps_[0].from_micros, jumps_[1].from_micros),
                 std::min(jumps_[0].offset_micros, jumps_[1].offset_micros)};
    jumps_.erase(jumps_.begin());
  }
  return jump;
}

// A step within the tolerance goes unnoticed, so the time at which a jump began is no more exact than that.
int64_t ClockJumps::GainedMicrosSince(int64_t wall_micros) const {
  int64_t gained = 0;
  for (const Jump& jump : jumps_)
    if (wall_micros <= jump.from_micros + absl::ToInt64Microseconds(tolerance_.step))
      gained = std::max(gained, last_->offset_micros() - jump.offset_micros);
  return gained;
}

}  // namespace tholos::base
