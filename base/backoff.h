// The pause before another attempt.
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"

namespace tholos::base {

// Returns `first` after one failure, and twice as much after each further one, up to `max`.
inline absl::Duration Backoff(absl::Duration first, absl::Duration max, int64_t failures) {
  return std::min(max, first * (int64_t{1} << std::clamp<int64_t>(failures - 1, 0, 30)));
}

}  // namespace tholos::base
