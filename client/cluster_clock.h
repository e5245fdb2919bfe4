// The cluster's time, as a client estimates it. Writes that are stamped by a wrong local clock would lose to older ones, or win over newer
// ones.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/clock.h"

namespace tholos::client {

// Thread-safe.
class ClusterClock {
 public:
  explicit ClusterClock(const base::Clock& own) : own_(own) {}

  int64_t OwnMicros() const { return own_.WallMicros(); }
  int64_t WallMicros() const { return OwnMicros() + offset_.load(std::memory_order_relaxed); }

  // Takes a time that a node has read since OwnMicros() was `asked`; 0 if the node sent none. The offset changes no more than that proves.
  void Follow(int64_t cluster_micros, int64_t asked) {
    if (cluster_micros <= 0) return;
    offset_ =
        std::max(cluster_micros - OwnMicros(), std::min(offset_.load(), cluster_micros - asked));
  }

 private:
  const base::Clock& own_;
  std::atomic<int64_t> offset_ = 0;
};

}  // namespace tholos::client
