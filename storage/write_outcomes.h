// What has become of a shard's writes. The node judges its health by that (node/health/outcome_judge.h).
#pragma once

#include <atomic>
#include <cstdint>

#include "absl/status/status.h"
#include "base/errors.h"

namespace tholos::storage {

struct WriteOutcomes {
  uint64_t waiting = 0;  // now, for the commit log or for a flush
  uint64_t stored = 0;
  uint64_t rejected = 0;  // because the commit log or a flush could not write, and not for load
  bool flush_fails = false;
};

// Only its shard counts. Any thread may read.
class WriteOutcomeCounter {
 public:
  void BeginWait() { Add(waiting_, 1); }
  void EndWait(const absl::Status& outcome) {
    Add(waiting_, -1);
    if (!outcome.ok() && (absl::IsResourceExhausted(outcome) || absl::IsUnavailable(outcome)) &&
        !base::GetRequestError(outcome).has_value())
      Add(rejected_, 1);
  }
  void NoteStored() { Add(stored_, 1); }
  void SetFlushFails(bool fails) { flush_fails_.store(fails, std::memory_order_relaxed); }

  WriteOutcomes Read() const { return {waiting_, stored_, rejected_, flush_fails_}; }

 private:
  static void Add(std::atomic<uint64_t>& count, int64_t more) {
    count.store(count.load(std::memory_order_relaxed) + more, std::memory_order_relaxed);
  }

  std::atomic<uint64_t> waiting_ = 0;
  std::atomic<uint64_t> stored_ = 0;
  std::atomic<uint64_t> rejected_ = 0;
  std::atomic<bool> flush_fails_ = false;
};

}  // namespace tholos::storage
