// How long each replica took for its reads lately, as replica plans order them.
#pragma once

#include <map>

#include "base/time.h"
#include "coordinator/replica_plan.h"

namespace tholos::coordinator {

// An exponentially weighted mean for each node. Confined to its shard.
//
// A replica that was slow is asked last, and so nobody would notice that it is fast again: a mean
// that was not renewed for kForgottenAfter is dropped, and the node is asked like a new one. A
// replica that did not answer at all counts with the time that it was waited for.
class ReplicaLatencies {
 public:
  static constexpr absl::Duration kForgottenAfter = absl::Seconds(5);
  static constexpr int64_t kSamples = 10;  // The newest counts as one of so many.

  void Observe(const ring::NodeId& node, absl::Duration latency, base::MonotonicTime now) {
    const auto [mean, is_new] = means_.try_emplace(node, latency);
    const int before = is_new ? -1 : LatencyClass(mean->second);
    // Scaling a Duration costs as much as all the rest.
    mean->second += absl::Nanoseconds(absl::ToInt64Nanoseconds(latency - mean->second) / kSamples);
    if (LatencyClass(mean->second) != before) ++version_;
    renewed_[node] = now;
  }
  // Another number when plans may have another order.
  uint64_t version() const { return version_; }

  const LatencyMap& Now(base::MonotonicTime now) {
    if (now < forget_at_) return means_;
    forget_at_ = now + absl::Seconds(1);
    for (auto it = renewed_.begin(); it != renewed_.end();) {
      if (now - it->second < kForgottenAfter) {
        ++it;
        continue;
      }
      means_.erase(it->first);
      ++version_;
      it = renewed_.erase(it);
    }
    return means_;
  }

 private:
  LatencyMap means_;
  std::map<ring::NodeId, base::MonotonicTime> renewed_;
  base::MonotonicTime forget_at_;
  uint64_t version_ = 1;
};

}  // namespace tholos::coordinator
