// ExactSum: a sum of doubles without rounding errors, so that the order of the terms does not matter.
//
// Every finite double is a multiple of 2^-1074. The sum is kept as such a multiple, in digits of 32
// bits that have 64 bits of room, so carries are rare (Neal, "Fast exact summation using small and
// large superaccumulators", 2015).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/coding.h"

namespace tholos::data {

class ExactSum {
 public:
  // The memory of the digits, with the allocator's overhead.
  static constexpr size_t kHeapBytes = 576;

  void Add(double term);
  void Add(const ExactSum& other);
  // The sum, rounded once to the nearest double. NaN if a term was NaN or both infinities were added.
  double Sum() const;
  // Sum() / count, which is finite also where only the sum overflows. `count` is positive.
  double Average(int64_t count) const;

  void AppendTo(std::string* out) const;
  // Fails the reader if the bytes are malformed.
  static ExactSum TakeFrom(base::Reader* in);

 private:
  void Carry();
  long double Wide() const;

  std::vector<int64_t> digits_;  // The least significant comes first. Empty means zero.
  uint32_t uncarried_ = 0;       // Terms since the last Carry.
  double not_finite_ = 0;        // The sum of infinities and NaNs.
};

}  // namespace tholos::data
