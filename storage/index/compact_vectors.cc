#include "storage/index/compact_vectors.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <limits>

#include "base/status_macros.h"
#include "storage/index/dot_products.h"

namespace tholos::storage {
namespace {

constexpr float kLargest = 127;
constexpr size_t kProductsAtOnce = 256;

// `norm` is the length of the other vector.
float SimilarityFrom(data::Similarity function, float dot, float norm) {
  if (function == data::Similarity::kDotProduct) return dot;
  if (function == data::Similarity::kEuclidean) return 2 * dot - norm * norm;
  return norm == 0 ? std::numeric_limits<float>::lowest() : dot / norm;
}

float FloatAt(const void* floats, size_t i) {
  float value = 0;
  std::memcpy(&value, static_cast<const char*>(floats) + i * sizeof value, sizeof value);
  return value;
}

// Rounds as std::lround does, but the compiler can vectorize it. A subnormal scale is inexact, so `scaled` may be out of
// range.
int8_t RoundedComponent(float scaled) {
  constexpr float kBelowHalf = 0.49999997F;
  const float bounded = std::isnan(scaled) ? 0 : std::min(kLargest, std::max(-kLargest, scaled));
  return static_cast<int8_t>(bounded + std::copysign(kBelowHalf, bounded));
}

template <typename T>
std::string_view BytesOfAll(const std::vector<T>& values) {
  return {reinterpret_cast<const char*>(values.data()), values.size() * sizeof(T)};
}

}  // namespace

CompactVectors::View CompactVectors::view() const {
  return {dimension_, size(), BytesOfAll(scales_), BytesOfAll(norms_), BytesOfAll(components_)};
}

void CompactVectors::Add(std::span<const float> vector) {
  float largest = 0;
  float square = 0;
  for (const float component : vector) {
    largest = std::max(largest, std::abs(component));
    square += component * component;
  }
  const float scale = std::isfinite(largest) ? largest / kLargest : 0;
  const size_t before = components_.size();
  components_.resize(before + vector.size());
  if (scale != 0) {
    std::ranges::transform(vector, components_.data() + before, [scale](float component) {
      return RoundedComponent(component / scale);
    });
  }
  scales_.push_back(scale);
  norms_.push_back(std::isfinite(square) ? std::sqrt(square) : 0);
}

void CompactVectors::AddCopy(const CompactVectors& from, size_t i) {
  const int8_t* components = from.At(i);
  components_.insert(components_.end(), components, components + dimension_);
  scales_.push_back(from.scales_[i]);
  norms_.push_back(from.norms_[i]);
}

void CompactVectors::CompareWith(data::Similarity function, size_t i, const void* components,
                                 const void* scales, const void* norms,
                                 std::span<float> similarities) const {
  int32_t products[kProductsAtOnce];
  const float scale = scales_[i];
  for (size_t first = 0; first < similarities.size(); first += kProductsAtOnce) {
    const size_t count = std::min(kProductsAtOnce, similarities.size() - first);
    DotProducts(At(i), static_cast<const int8_t*>(components) + first * dimension_, dimension_,
                std::span(products, count));
    for (size_t k = 0; k < count; ++k) {
      const float dot = static_cast<float>(products[k]) * scale * FloatAt(scales, first + k);
      similarities[first + k] = SimilarityFrom(function, dot, FloatAt(norms, first + k));
    }
  }
}

void CompactVectors::Compare(data::Similarity function, size_t i, const CompactVectors& others,
                             size_t first, std::span<float> similarities) const {
  CompareWith(function, i, others.At(first), others.scales_.data() + first,
              others.norms_.data() + first, similarities);
}

void CompactVectors::Compare(data::Similarity function, size_t i, const View& others,
                             std::span<float> similarities) const {
  CompareWith(function, i, others.components.data(), others.scales.data(), others.norms.data(),
              similarities);
}

std::vector<float> CompactVectors::Floats(size_t i) const {
  std::vector<float> floats(dimension_);
  for (size_t d = 0; d < dimension_; ++d) floats[d] = static_cast<float>(At(i)[d]) * scales_[i];
  return floats;
}

void CompactVectors::AppendTo(std::string* out) const {
  base::PutVarint(out, dimension_);
  base::PutVarint(out, size());
  out->append(reinterpret_cast<const char*>(scales_.data()), 4 * size());
  out->append(reinterpret_cast<const char*>(norms_.data()), 4 * size());
  out->append(reinterpret_cast<const char*>(components_.data()), components_.size());
}

absl::StatusOr<CompactVectors::View> CompactVectors::Decode(base::Reader* in) {
  View encoded{.dimension = in->Varint()};
  if (encoded.dimension == 0 || encoded.dimension > data::kVectorDimensionMax) in->Fail();
  encoded.count = in->Count(encoded.dimension + 8);
  encoded.scales = in->Raw(4 * encoded.count);
  encoded.norms = in->Raw(4 * encoded.count);
  encoded.components = in->Raw(encoded.dimension * encoded.count);
  if (!in->ok()) return absl::DataLossError("malformed vectors");
  return encoded;
}

absl::Status CompactVectors::TakeFrom(base::Reader* in) {
  THOLOS_ASSIGN_OR_RETURN(const View encoded, Decode(in));
  dimension_ = encoded.dimension;
  scales_.resize(encoded.count);
  norms_.resize(encoded.count);
  components_.resize(encoded.components.size());
  std::memcpy(scales_.data(), encoded.scales.data(), encoded.scales.size());
  std::memcpy(norms_.data(), encoded.norms.data(), encoded.norms.size());
  std::memcpy(components_.data(), encoded.components.data(), encoded.components.size());
  return absl::OkStatus();
}

}  // namespace tholos::storage
