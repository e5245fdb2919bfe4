// ClusteringBounds: where, within their partitions, the rows and range tombstones of an SSTable lie.
//
// A time series has one file for each window. A read of a few hours needs only the files whose bounds it reaches.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "data/slice.h"

namespace tholos::sstable {

// A regular value. It does not depend on the order in which keys are added.
struct ClusteringBounds {
  // Longer keys are cut, which widens the bounds.
  static constexpr size_t kKeyBytesMax = 128;

  // The key of a row, or of the start or end of a range tombstone.
  void Add(std::string_view clustering);
  // A range tombstone that was added has no end.
  void AddOpenEnd();
  bool Overlaps(const std::vector<data::Slice>& slices) const;

  void EncodeTo(std::string* out) const;
  static ClusteringBounds TakeFrom(base::Reader* in);

  // Some partition has a tombstone or a static row. Those matter to a read of any slice.
  bool has_headers = false;
  // All keys are in it. Nothing: the file has no row and no range tombstone.
  std::optional<data::Slice> keys;
  // So many marks are in the file's filter (partition_marks.h). With none, any partition may have what some partition has.
  uint64_t marks = 0;
  // Only with marks: the keys of all rows are in it, without regard to range tombstones.
  std::optional<data::Slice> row_keys = std::nullopt;

  friend bool operator==(const ClusteringBounds&, const ClusteringBounds&) = default;
};

// `slices` are sorted and disjoint; none stands for all keys.
bool Overlaps(const data::Slice& keys, const std::vector<data::Slice>& slices);

}  // namespace tholos::sstable
