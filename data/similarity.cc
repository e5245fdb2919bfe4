#include "data/similarity.h"

#include <bit>
#include <cmath>

#include "absl/strings/ascii.h"
#include "base/coding.h"

namespace tholos::data {
namespace {

float Dot(std::span<const float> a, std::span<const float> b) {
  float sum = 0;
  for (size_t i = 0; i < a.size(); ++i) sum += a[i] * b[i];
  return sum;
}

}  // namespace

Similarity SimilarityOf(const IndexSchema& index) {
  const auto found = index.options.find("similarity_function");
  if (found == index.options.end()) return Similarity::kCosine;
  const std::string name = absl::AsciiStrToLower(found->second);
  if (name == "dot_product") return Similarity::kDotProduct;
  return name == "euclidean" ? Similarity::kEuclidean : Similarity::kCosine;
}

float SimilarityOf(Similarity function, std::span<const float> a, std::span<const float> b) {
  if (function == Similarity::kDotProduct) return (1 + Dot(a, b)) / 2;
  if (function == Similarity::kCosine) {
    // Three sums in one loop take the time of one, because each waits for its own additions.
    float product = 0;
    float a_square = 0;
    float b_square = 0;
    for (size_t i = 0; i < a.size(); ++i) {
      product += a[i] * b[i];
      a_square += a[i] * a[i];
      b_square += b[i] * b[i];
    }
    const float norms = a_square * b_square;
    return (1 + static_cast<float>(product / std::sqrt(static_cast<double>(norms)))) / 2;
  }
  float square = 0;
  for (size_t i = 0; i < a.size(); ++i) square += (a[i] - b[i]) * (a[i] - b[i]);
  return 1 / (1 + square);
}

std::vector<float> FloatsOf(std::string_view value) {
  std::vector<float> floats(value.size() / 4);
  for (size_t i = 0; i < floats.size(); ++i)
    floats[i] = std::bit_cast<float>(base::LoadBigEndian32(value.data() + 4 * i));
  return floats;
}

}  // namespace tholos::data
