// LinkQuality: whether the link to a peer loses packets, from the gossip calls of the last minute. Pure.
//
// TCP turns a lost packet into a delay of at least 200 ms. So a call is bad if it gets no response, or takes so much longer than the
// fastest one. A single run of bad calls is an outage, which the failure detector reports.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>

#include "absl/time/time.h"
#include "base/time.h"

namespace tholos::gossip {

class LinkQuality {
 public:
  struct Summary {
    int calls = 0;
    int bad_calls = 0;
    int bad_runs = 0;
    bool is_bad() const { return bad_runs >= 3 && bad_calls >= 6 && 3 * bad_calls >= calls; }
  };

  // `took` is infinite for a call without a response.
  void Add(base::MonotonicTime now, absl::Duration took) {
    if (calls_.size() == kCallsMax) calls_.pop_front();
    calls_.push_back({now, took});
  }

  Summary Summarize(base::MonotonicTime now) const {
    Summary summary;
    if (calls_.empty()) return summary;
    const absl::Duration late = std::ranges::min(calls_, {}, &Call::took).took + kRetransmission;
    bool was_bad = false;
    for (const Call& call : calls_) {
      if (now - call.at > absl::Minutes(1)) continue;
      const bool is_bad = call.took >= late;
      ++summary.calls;
      summary.bad_calls += is_bad ? 1 : 0;
      summary.bad_runs += is_bad && !was_bad ? 1 : 0;
      was_bad = is_bad;
    }
    return summary;
  }

 private:
  static constexpr size_t kCallsMax = 128;
  static constexpr absl::Duration kRetransmission = absl::Milliseconds(190);
  struct Call {
    base::MonotonicTime at;
    absl::Duration took;
  };
  std::deque<Call> calls_;
};

}  // namespace tholos::gossip
