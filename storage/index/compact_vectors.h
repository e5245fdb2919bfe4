// Vectors of floats with a byte for each dimension, and quick comparisons of them.
//
// A vector is its largest component, scaled to 127, and the others in proportion: what is left out changes a
// similarity in the third digit. So these choose who is looked at exactly.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/coding.h"
#include "data/similarity.h"

namespace tholos::storage {

class CompactVectors {
 public:
  // Consecutive vectors in memory that belongs to another, at any alignment.
  struct View {
    size_t dimension;
    size_t count;
    std::string_view scales;
    std::string_view norms;
    std::string_view components;

    View Part(size_t first, size_t size) const {
      return {dimension, size, scales.substr(4 * first, 4 * size),
              norms.substr(4 * first, 4 * size),
              components.substr(dimension * first, dimension * size)};
    }
  };

  explicit CompactVectors(size_t dimension = 0) : dimension_(dimension) {}

  size_t dimension() const { return dimension_; }
  size_t size() const { return scales_.size(); }
  uint64_t bytes() const { return components_.capacity() + 8 * scales_.capacity(); }
  std::span<const int8_t> components(size_t i) const { return {At(i), dimension_}; }
  float scale(size_t i) const { return scales_[i]; }
  float norm(size_t i) const { return norms_[i]; }
  // Valid until a vector is added.
  View view() const;

  // `vector` has this dimension.
  void Add(std::span<const float> vector);
  void AddCopy(const CompactVectors& from, size_t i);

  // Vector i beside as many of `others` as there are `similarities`, from `first` on. The greater, the more alike; that
  // is comparable for one i alone. Vectors without a direction are least alike.
  void Compare(data::Similarity function, size_t i, const CompactVectors& others, size_t first,
               std::span<float> similarities) const;
  // The same with all of `others`, which have this dimension and are as many as `similarities`.
  void Compare(data::Similarity function, size_t i, const View& others,
               std::span<float> similarities) const;

  std::vector<float> Floats(size_t i) const;

  //   dimension (varint) | count (varint) | scales, norms (4 bytes each) | components
  void AppendTo(std::string* out) const;
  // Replaces what is there. kDataLoss.
  absl::Status TakeFrom(base::Reader* in);
  // The encoded vectors where they are. kDataLoss.
  static absl::StatusOr<View> Decode(base::Reader* in);

 private:
  void CompareWith(data::Similarity function, size_t i, const void* components, const void* scales,
                   const void* norms, std::span<float> similarities) const;
  const int8_t* At(size_t i) const { return components_.data() + i * dimension_; }

  size_t dimension_;
  std::vector<int8_t> components_;
  std::vector<float> scales_;
  std::vector<float> norms_;
};

}  // namespace tholos::storage
