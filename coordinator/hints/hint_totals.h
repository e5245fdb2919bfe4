// What the hints of all shards of a node have in common: their limits, and the numbers of files.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>

#include "absl/base/thread_annotations.h"
#include "base/mutex.h"
#include "base/rate_limiter.h"
#include "base/time.h"
#include "ring/cluster_state.h"

namespace tholos::coordinator {

// Thread-safe.
class HintTotals {
 public:
  struct Target {
    std::atomic<uint64_t> bytes = 0;  // on disk
    std::atomic<uint64_t> next_sequence = 1;
    base::RateLimiter replayed;
  };
  // Valid as long as this.
  Target& Of(const ring::NodeId& target) ABSL_LOCKS_EXCLUDED(mutex_) {
    base::MutexLock lock(&mutex_);
    std::unique_ptr<Target>& found = targets_[target];
    if (found == nullptr) found = std::make_unique<Target>();
    return *found;
  }

  uint64_t BytesOnDisk() ABSL_LOCKS_EXCLUDED(mutex_) {
    base::MutexLock lock(&mutex_);
    uint64_t bytes = 0;
    for (const auto& [id, target] : targets_) bytes += target->bytes;
    return bytes;
  }

  std::atomic<uint64_t> pending_bytes = 0;  // on their way to disk
  base::RateLimiter replayed;

 private:
  base::Mutex mutex_;
  std::map<ring::NodeId, std::unique_ptr<Target>> targets_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::coordinator
