// ExpiryClock: the clock by which a node decides that a value, a hint or a logged batch has expired.
//
// It is the node's own clock, unless that is known to be ahead. It then shows the cluster's time. A clock that is
// behind stays as it is, because expiring late loses nothing. Thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/clock.h"
#include "gossip/skew_view.h"

namespace tholos::gossip {

class ExpiryClock final : public base::Clock {
 public:
  ExpiryClock(const base::Clock& own, const SkewView& skew) : own_(own), skew_(skew) {}

  base::MonotonicTime Now() const override { return own_.Now(); }
  int64_t WallMicros() const override {
    return own_.WallMicros() - std::max<int64_t>(0, skew_.ErrorMicros());
  }

 private:
  const base::Clock& own_;
  const SkewView& skew_;
};

}  // namespace tholos::gossip
