// The rate of scheduled repair, derived from the work that is due and the time that is left for it.
//
// Tokens are due after half their interval. The rate would repair all that is due by the time that the oldest has waited seven
// eighths of it. A node that falls behind therefore speeds up. With steady work it settles at a pass every 0.7 intervals.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

#include "absl/time/time.h"

namespace tholos::repair {

inline constexpr uint64_t kDerivedRateMin = 8 << 20;
// A short grace period makes repair read no more of a table than this, on average.
inline constexpr double kAffordableBytesPerSecond = 320 << 10;

struct DueWork {
  uint64_t bytes = 0;
  uint64_t table_bytes = 0;  // due or not
  absl::Duration interval;
  absl::Duration age;  // of its oldest pass
};

// Returns stored bytes per second.
inline uint64_t DeriveRate(std::span<const DueWork> tables) {
  double rate = 0;
  for (const DueWork& work : tables) {
    const absl::Duration left = std::max((work.interval * 7 / 8) - work.age, work.interval / 64);
    // Work that is overdue after an outage must not take the whole node.
    rate +=
        std::min(static_cast<double>(work.bytes) / absl::ToDoubleSeconds(left),
                 static_cast<double>(work.table_bytes) / absl::ToDoubleSeconds(work.interval / 4));
  }
  return std::max(kDerivedRateMin, static_cast<uint64_t>(rate));
}

}  // namespace tholos::repair
