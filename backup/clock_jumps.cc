#include "backup/clock_jumps.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace tholos::backup {
namespace {

constexpr int64_t kJumpMicrosMin = 10'000'000;
// Beyond this number the two oldest jumps become one, which gains at least as much.
constexpr size_t kJumpsMax = 64;

}  // namespace

ClockJumps::ClockJumps(int64_t wall_micros, base::MonotonicTime now)
    : offset_micros_(wall_micros - (now.nanos / 1000)) {}

bool ClockJumps::Observe(int64_t wall_micros, base::MonotonicTime now) {
  const int64_t before = std::exchange(offset_micros_, wall_micros - (now.nanos / 1000));
  const int64_t gained = offset_micros_ - before;
  if (gained >= kJumpMicrosMin) jumps_.push_back({wall_micros - gained, before});
  if (jumps_.size() > kJumpsMax) {
    jumps_[1] = {std::max(jumps_[0].from_micros, jumps_[1].from_micros),
                 std::min(jumps_[0].offset_micros, jumps_[1].offset_micros)};
    jumps_.erase(jumps_.begin());
  }
  return std::abs(gained) >= kJumpMicrosMin;
}

int64_t ClockJumps::GainedMicrosSince(int64_t wall_micros) const {
  int64_t gained = 0;
  for (const Jump& jump : jumps_)
    if (wall_micros <= jump.from_micros)
      gained = std::max(gained, offset_micros_ - jump.offset_micros);
  return gained;
}

}  // namespace tholos::backup
