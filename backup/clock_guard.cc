#include "backup/clock_guard.h"

#include <cstdlib>
#include <utility>

#include "backup/manifest.h"

namespace tholos::backup {

bool ClockGuard::SteppedWithin(absl::Duration time) {
  const int64_t before = std::exchange(offset_micros_, Offset());
  if (std::abs(offset_micros_ - before) > kClockErrorMicros) stepped_at_ = clock_.Now();
  const absl::Duration since =
      stepped_at_.has_value() ? clock_.Now() - *stepped_at_ : absl::InfiniteDuration();
  if (since >= kDoubt)
    trusted_offset_micros_ =
        offset_micros_ - (skew_.TooWrong() ? absl::ToInt64Microseconds(skew_.ahead()) : 0);
  return since < time;
}

}  // namespace tholos::backup
