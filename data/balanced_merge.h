// BalancedMerge: merges many sorted values, such as the updates that a batch makes of one partition.
//
// Merging each into the total would visit the total each time, which is quadratic. Here a value only meets one that is made of as many
// additions, so n additions cost n log n. `Merge` must be associative, as the merge law is.
#pragma once

#include <cstddef>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "data/partition.h"

namespace tholos::data {

template <typename T, void (*Merge)(T* into, T from)>
class BalancedMerge {
 public:
  void Add(T value) {
    parts_.push_back(std::move(value));
    for (size_t count = ++count_; count % 2 == 0; count /= 2) MergeLastTwo();
  }

  // Merges all that was added into `*total`.
  void MoveInto(T* total) && {
    while (parts_.size() > 1) MergeLastTwo();
    if (!parts_.empty()) Merge(total, std::move(parts_.front()));
  }

 private:
  void MergeLastTwo() {
    Merge(&parts_[parts_.size() - 2], std::move(parts_.back()));
    parts_.pop_back();
  }

  absl::InlinedVector<T, 2> parts_;  // One for each set bit of `count_`, the largest first.
  size_t count_ = 0;
};

using PartitionMerge = BalancedMerge<Partition, MergeInto>;

}  // namespace tholos::data
