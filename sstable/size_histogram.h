// How often something had which size. The bounds of the buckets grow by a fifth, and at least by one: a
// percentile is at most so much too large.
//
//   bucket   0  1  2 ... 8   9   10  11  12  13 ...  169
//   up to    0  1  2 ... 8   10  12  14  17  20 ...  any
//
// Encoded: varint n of buckets that have something; for each of them, ascending: varint index less that of
// the one before, varint count.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/coding.h"

namespace tholos::sstable {

class SizeHistogram {
 public:
  void Add(uint64_t size) {
    const size_t bucket = size <= kExact ? static_cast<size_t>(size) : LargeBucket(size);
    if (bucket >= buckets_.size()) buckets_.resize(bucket + 1);
    ++buckets_[bucket];
  }
  void Merge(const SizeHistogram& other);

  bool empty() const { return buckets_.empty(); }
  uint64_t count() const;
  uint64_t zeros() const { return empty() ? 0 : buckets_[0]; }
  // The bound of the bucket that has it: of 0.99 the size that 99 % do not pass. 0 if nothing was added.
  uint64_t Percentile(double part) const;
  // The bounds of the first and the last bucket that have something.
  uint64_t min() const { return Percentile(0); }
  uint64_t max() const { return Percentile(1); }

  void EncodeTo(std::string* out) const;
  // Fails `in` if malformed.
  static SizeHistogram TakeFrom(base::Reader* in);

  friend bool operator==(const SizeHistogram&, const SizeHistogram&) = default;

 private:
  static constexpr uint64_t kExact = 8;  // up to here a bucket is one size
  static constexpr size_t kBuckets = 170;
  struct Bounds;
  static const Bounds& TheBounds();
  static size_t LargeBucket(uint64_t size);

  std::vector<uint64_t> buckets_;  // the last one has something
};

}  // namespace tholos::sstable
