// Chores: writes that no request waits for, such as the removal of a batchlog entry.
#pragma once

#include <cstdint>

#include "base/async/task.h"
#include "base/clock.h"

namespace tholos::coordinator {

// All chores of 10 ms go on in one turn of the loop, so they share their messages and their syncs.
inline auto AwaitOtherChores(const base::Clock& clock) {
  constexpr int64_t kPeriodNanos = 10'000'000;
  return base::SleepFor(absl::Nanoseconds(kPeriodNanos - (clock.Now().nanos % kPeriodNanos)));
}

}  // namespace tholos::coordinator
