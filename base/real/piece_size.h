// PieceSize: how much a long job writes and syncs at a time on a disk that requests wait for, too.
//
// A sync of the commit log waits for the piece that is under way. On a disk of 200 MB/s a piece of 1 MiB
// holds it up for 5 ms, and one of 128 KiB for 0.6, at the same pace. But where every sync takes 5 ms
// whatever it writes, small pieces would be slow and help nobody. So a piece grows while that costs
// little time, and shrinks when it takes several times as long as the quickest one did.
#pragma once

#include <algorithm>
#include <cstddef>

#include "absl/time/time.h"

namespace tholos::base {

class PieceSize {
 public:
  static constexpr size_t kBytesMin = 64 << 10;
  static constexpr size_t kBytesMax = 1 << 20;

  size_t bytes() const { return bytes_; }

  // A piece of bytes() was written in this time.
  void Took(absl::Duration time) {
    quickest_ = std::min(quickest_, time);
    if (time < std::max(kUnnoticed / 2, 1.5 * quickest_)) {
      bytes_ = std::min(2 * bytes_, kBytesMax);
    } else if (time > std::max(kUnnoticed, 3 * quickest_)) {
      bytes_ = std::max(bytes_ / 2, kBytesMin);
    }
  }

 private:
  static constexpr absl::Duration kUnnoticed = absl::Microseconds(500);

  size_t bytes_ = kBytesMin;
  absl::Duration quickest_ = absl::InfiniteDuration();
};

}  // namespace tholos::base
