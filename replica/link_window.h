// LinkWindow: how many bytes of streams or hints a node keeps in flight to or from one datacenter. Pure.
//
// A link that is full builds a queue, in which requests wait too. The window grows until even the quickest message of a round is
// delayed, and then shrinks enough to drain the queue. Bulk traffic thus takes the bandwidth that requests leave (LEDBAT, RFC 6817).
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/time/time.h"
#include "base/time.h"

namespace tholos::replica {

class LinkWindow {
 public:
  static constexpr uint64_t kBytesMin = 8 << 10;
  static constexpr uint64_t kBytesMax = 16 << 20;

  uint64_t bytes() const { return bytes_; }
  // The window grows only while it holds messages back.
  void NoteFull() { was_full_ = true; }
  void NoteTimeout() { bytes_ = kBytesMin; }

  void NoteResponse(base::MonotonicTime sent, base::MonotonicTime now) {
    if (now - period_began_ > kBasePeriod) {
      period_began_ = now;
      earlier_base_ = std::exchange(base_, absl::InfiniteDuration());
    }
    base_ = std::min(base_, now - sent);
    if (sent < round_began_) return;
    quickest_ = std::min(quickest_, now - sent);
    const absl::Duration base = std::min(base_, earlier_base_);
    if (now - round_began_ < (doubles_ ? base : 2 * base)) return;
    if (quickest_ - base > std::max(kDelayMin, base / 4)) {
      bytes_ = static_cast<uint64_t>(static_cast<double>(bytes_) *
                                     std::max(0.5, 0.9 * absl::FDivDuration(base, quickest_)));
      doubles_ = false;
    } else if (was_full_) {
      bytes_ += doubles_ ? bytes_ : (bytes_ / 8) + (kBytesMin / 4);
    }
    bytes_ = std::clamp(bytes_, kBytesMin, kBytesMax);
    round_began_ = now;
    quickest_ = absl::InfiniteDuration();
    was_full_ = false;
  }

 private:
  // The disks at the other end vary by about this much.
  static constexpr absl::Duration kDelayMin = absl::Milliseconds(25);
  // A route that has become longer is taken for a queue for up to two of these.
  static constexpr absl::Duration kBasePeriod = absl::Seconds(30);

  uint64_t bytes_ = 2 * kBytesMin;
  bool doubles_ = true;
  bool was_full_ = false;
  base::MonotonicTime round_began_;
  absl::Duration quickest_ = absl::InfiniteDuration();
  base::MonotonicTime period_began_;
  absl::Duration base_ = absl::InfiniteDuration();
  absl::Duration earlier_base_ = absl::InfiniteDuration();
};

}  // namespace tholos::replica
