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
  explicit CompactVectors(size_t dimension = 0) : dimension_(dimension) {}

  size_t dimension() const { return dimension_; }
  size_t size() const { return scales_.size(); }
  uint64_t bytes() const { return components_.capacity() + 8 * scales_.capacity(); }

  // `vector` has this dimension.
  void Add(std::span<const float> vector);
  void AddCopy(const CompactVectors& from, size_t i);

  // Vector i beside as many of `others` as there are `similarities`, from `first` on. The greater, the more alike; that
  // is comparable for one i alone. Vectors without a direction are least alike.
  void Compare(data::Similarity function, size_t i, const CompactVectors& others, size_t first,
               std::span<float> similarities) const;

  std::vector<float> Floats(size_t i) const;

  //   dimension (varint) | count (varint) | scales, norms (4 bytes each) | components
  void AppendTo(std::string* out) const;
  // Replaces what is there. kDataLoss.
  absl::Status TakeFrom(base::Reader* in);
  // Compares the first with each of an encoded set, as Compare does, without taking that. kDataLoss, also of those
  // of another dimension.
  absl::Status CompareEncoded(data::Similarity function, std::string_view encoded,
                              std::vector<float>* similarities) const;

 private:
  struct Encoded {
    size_t dimension;
    size_t count;
    std::string_view scales;
    std::string_view norms;
    std::string_view components;
  };
  static absl::StatusOr<Encoded> Decode(base::Reader* in);
  void CompareWith(data::Similarity function, size_t i, const void* components, const void* scales,
                   const void* norms, std::span<float> similarities) const;
  const int8_t* At(size_t i) const { return components_.data() + i * dimension_; }

  size_t dimension_;
  std::vector<int8_t> components_;
  std::vector<float> scales_;
  std::vector<float> norms_;
};

}  // namespace tholos::storage
