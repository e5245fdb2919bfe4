// The memory of a page that is put together from several reads, as those of indexes and views are.
//
// Any of these reads may wait for a replica, or for ReadMemory. The rows so far therefore count as requests in flight: nobody
// waits for that pool, so holding some of it cannot deadlock. While a quarter of it is in use, pages end early.
#pragma once

#include <cstdint>

#include "base/async/semaphore.h"

namespace tholos::coordinator {

// Confined to the shard of `in_flight`, which outlives it.
class PartialPageMemory {
 public:
  // A page may always grow to `free_bytes`.
  PartialPageMemory(base::Semaphore& in_flight, int64_t free_bytes)
      : in_flight_(in_flight), free_bytes_(free_bytes) {}

  bool CouldHold(uint64_t bytes) const {
    const int64_t more = ChargeOf(bytes) - units_.count();
    return more <= 0 || in_flight_.available() - more >= in_flight_.capacity() / 4 * 3;
  }
  // False if a page of this size must end before another read.
  [[nodiscard]] bool Hold(uint64_t bytes) {
    if (!CouldHold(bytes)) return false;
    if (ChargeOf(bytes) > units_.count()) units_ = in_flight_.Overdraw(ChargeOf(bytes));
    return true;
  }

 private:
  int64_t ChargeOf(uint64_t bytes) const { return static_cast<int64_t>(bytes) - free_bytes_; }

  base::Semaphore& in_flight_;
  const int64_t free_bytes_;
  base::Semaphore::Units units_;
};

}  // namespace tholos::coordinator
