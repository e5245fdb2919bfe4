#include "backup/clock_jumps.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace tholos::backup {
namespace {

// A smaller step goes unnoticed, so the time at which a jump began is no more exact than this.
constexpr int64_t kJumpMicrosMin = 10'000'000;
// Beyond this number the two oldest jumps become one, which gains at least as much.
constexpr size_t kJumpsMax = 64;

}  // namespace

ClockJumps::ClockJumps(int64_t wall_micros, base::MonotonicTime now)
    : offset_micros_(wall_micros - (now.nanos / 1000)) {}

bool ClockJumps::Observe(int64_t wall_micros, base::MonotonicTime now) {
  const int64_t before = std::exchange(offset_micros_, wall_micros - (now.nanos / 1000));
  const int64_t gained = offset_micros_ - before;
  if (std::abs(gained) < kJumpMicrosMin) return false;
  // A jump back counts too. The next jump may begin before the times that the clock had already shown.
  jumps_.push_back({wall_micros - gained, before});
  if (jumps_.size() > kJumpsMax) {
    jumps_[1] = {std::max(jumps_[0].from_micros, jumps_[1].from_micros),
                 std::min(jumps_[0].offset_micros, jumps_[1].offset_micros)};
    jumps_.erase(jumps_.begin());
  }
  return true;
}

int64_t ClockJumps::GainedMicrosSince(int64_t wall_micros) const {
  int64_t gained = 0;
  for (const Jump& jump : jumps_)
    if (wall_micros <= jump.from_micros + kJumpMicrosMin)
      gained = std::max(gained, offset_micros_ - jump.offset_micros);
  return gained;
}

}  // namespace tholos::backup
