// VectorSet: the vectors of one index and the places of their rows, in memory: what an index has of one
// memtable, and what is divided into clusters when a file is made (vector_file.h).
//
// Confined to one thread at a time; one that is frozen never changes, and others may read it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/index/compact_vectors.h"
#include "storage/index/vector_sketches.h"

namespace tholos::storage {

class VectorSet {
 public:
  // Sketches make a set that is searched faster, and cost memory and time in one that is not.
  enum class Use : uint8_t { kSearch, kBuild };
  explicit VectorSet(size_t dimension, Use use = Use::kSearch) : vectors_(dimension), use_(use) {}

  // `value`: of vector<float, dimension>.
  void Add(std::string_view place, std::string_view value);

  size_t size() const { return ends_.size(); }
  uint64_t bytes() const {
    return vectors_.bytes() + places_.capacity() + 8 * ends_.capacity() +
           (sketches_.has_value() ? sketches_->groups().capacity() : 0);
  }
  const CompactVectors& vectors() const { return vectors_; }
  // The sketches of `count` vectors from `first` on, which is a multiple of 16; empty if the set has none. Their centre
  // is the set's first vector: it removes much of what all vectors have in common, and is known in advance.
  std::string_view SketchesOf(size_t first, size_t count) const;
  std::string_view PlaceOf(size_t i) const {
    const uint64_t begin = i == 0 ? 0 : ends_[i - 1];
    return std::string_view(places_).substr(begin, ends_[i] - begin);
  }

 private:
  CompactVectors vectors_;
  Use use_;
  std::optional<VectorSketches> sketches_;
  std::string places_;
  std::vector<uint64_t> ends_;
};

}  // namespace tholos::storage
