// RateLimiter: spaces work out to a rate, by the generic cell rate algorithm (ITU-T I.371).
//
// It keeps one time: from then on, all that was taken is within the rate. What was not used is not saved up. The caller gives the
// rate with each call, so the rate may follow a setting or the load. Thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/time.h"

namespace tholos::base {

class RateLimiter {
 public:
  // Returns the time until which the caller must wait to keep the rate. A rate of 0 means no limit.
  MonotonicTime Take(MonotonicTime now, uint64_t amount, uint64_t per_second) {
    if (per_second == 0) return now;
    return Take(now, absl::Seconds(static_cast<double>(amount) / static_cast<double>(per_second)));
  }
  MonotonicTime Take(MonotonicTime now, absl::Duration cost) {
    const std::atomic_ref nanos(free_at_nanos_);
    for (int64_t before = nanos.load(std::memory_order_relaxed);;) {
      const MonotonicTime after = std::max(now, MonotonicTime{before}) + cost;
      if (nanos.compare_exchange_weak(before, after.nanos, std::memory_order_relaxed)) return after;
    }
  }
  // For a caller that refuses work instead of waiting: takes nothing if that would go more than `burst` ahead of the rate.
  bool TryTake(MonotonicTime now, absl::Duration cost, absl::Duration burst) {
    if (std::max(now, free_at()) + cost > now + burst) return false;
    Take(now, cost);
    return true;
  }
  MonotonicTime free_at() const {
    return {std::atomic_ref(free_at_nanos_).load(std::memory_order_relaxed)};
  }

 private:
  mutable int64_t free_at_nanos_ = INT64_MIN;
};

}  // namespace tholos::base
