// RemoteQueue: bounds the writes that one shard has in flight to another datacenter. Pure.
//
// A copy that finds the queue full becomes a hint, unless the consistency level needs it. The limit shrinks while copies are slow.
// Otherwise they would time out in the link's buffers, and cross it a second time as hints.
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "base/time.h"

namespace tholos::coordinator {

class RemoteQueue {
 public:
  explicit RemoteQueue(int64_t bytes_max) : bytes_max_(bytes_max), limit_(bytes_max) {}

  bool HasRoom() const { return bytes_ < limit_; }
  bool HasRoomForNeededCopy() const { return bytes_ < 4 * bytes_max_; }
  void Add(size_t bytes) { bytes_ += ChargeOf(bytes); }
  void Remove(size_t bytes) { bytes_ -= ChargeOf(bytes); }

  // A replica has responded to a copy, or the copy has timed out.
  void Note(size_t bytes, base::MonotonicTime sent, base::MonotonicTime now, bool timed_out) {
    if (!timed_out && now - sent < kSlow) {
      last_quick_ = std::max(last_quick_, sent);
      limit_ = std::min(bytes_max_, limit_ + ChargeOf(bytes));
    } else if (sent > last_quick_ && now - sent >= kSlow) {
      // If a later copy was quick, only that replica is slow.
      limit_ = std::max(bytes_max_ / 512, std::min(limit_, bytes_) / 2);
    }
  }

 private:
  static constexpr absl::Duration kSlow = absl::Seconds(1);
  // A write's state counts too.
  static int64_t ChargeOf(size_t bytes) { return static_cast<int64_t>(bytes) + 2048; }

  const int64_t bytes_max_;
  int64_t limit_;
  int64_t bytes_ = 0;
  base::MonotonicTime last_quick_;  // when it was sent
};

}  // namespace tholos::coordinator
