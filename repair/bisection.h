// Bisection narrows a failing repair down to the tokens that cause it, so that all others are repaired.
#pragma once

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "repair/groups.h"

namespace tholos::repair {

class Bisection {
 public:
  // Whether the error may be due to a row or a block, and not to a replica as a whole.
  static bool MayBeLocal(const absl::Status& error) {
    return absl::IsDataLoss(error) || absl::IsInvalidArgument(error) || absl::IsOutOfRange(error);
  }

  // Returns the part of `left` to try next.
  replica::TokenSet Next(const replica::TokenSet& left) const {
    return share_ >= 1 ? left : FirstTokens(left, share_);
  }
  void Succeeded() {
    if (std::exchange(succeeded_, true)) share_ = std::min(1.0, 4 * share_);
  }
  // `left` is the argument of Next. Returns the tokens to skip; none: try again with fewer.
  replica::TokenSet Failed(const replica::TokenSet& left) {
    succeeded_ = false;
    if (skipped_ >= kSkippedMax) return left;
    replica::TokenSet tried = Next(left);
    share_ = std::min(share_, replica::ShareOf(tried)) / 2;
    if (share_ >= kShareMin) return {};
    share_ = 1;
    ++skipped_;
    return tried;
  }

 private:
  static constexpr double kShareMin = 0x1p-17;  // one bucket of marks
  static constexpr int kSkippedMax = 16;        // More places than these have a common cause.

  double share_ = 1;
  bool succeeded_ = false;
  int skipped_ = 0;
};

}  // namespace tholos::repair
