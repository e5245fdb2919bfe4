// All arithmetic is on the integer components of compact vectors, so nothing overflows before their scales are applied.
#include "storage/index/vector_sketches.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <numeric>

#include "base/check.h"
#include "storage/index/dot_products.h"
#include "storage/index/prefetch.h"
#include "storage/index/sign_sums.h"

namespace tholos::storage {
namespace {

// The start of a group.
struct SketchFactors {
  std::array<float, kSignLanes> along;
  std::array<float, kSignLanes> weight;
  std::array<float, kSignLanes> norm;
};

// The variance of an estimate of <q', s>, relative to |q'|^2: 1 - 2 / pi.
constexpr double kSketchVariance = 0.3634;
// A normal variable exceeds this many standard deviations once in a hundred times.
constexpr double kSketchDeviations = 2.33;

size_t PaddedDimension(size_t dimension) { return (dimension + 15) / 16 * 16; }

size_t GroupBytes(size_t dimension) {
  return sizeof(SketchFactors) + PaddedDimension(dimension) / 8 * kSignLanes;
}

// Takes pointers, because bounds checks would keep the compiler from vectorizing the loop.
void RotateOneStep(const float* from, const float* signs, size_t half, float* to) {
  for (size_t i = 0; i < half; ++i) {
    const float first = from[i] * signs[i];
    const float second = from[half + i];
    to[2 * i] = first + second;
    to[2 * i + 1] = first - second;
  }
}

// Pads the vector with zeros and rotates it. The rotation is part of the file format.
//
// Each step flips pseudo-random signs, and replaces components i and i + half by their sum and difference at 2 i and
// 2 i + 1. After log2(size) steps every component depends on all others, as in a Hadamard transform, but for any even
// size. Twice as many steps make even a sparse vector look normally distributed.
std::vector<float> Rotated(std::span<const int8_t> vector) {
  std::vector<float> from(PaddedDimension(vector.size()));
  std::ranges::copy(vector, from.begin());
  const size_t half = from.size() / 2;
  const int doublings = std::bit_width(half);
  const size_t steps = 2 * static_cast<size_t>(doublings);
  std::vector<float> signs(half + steps);
  uint64_t state = 0;
  for (float& sign : signs) {
    state = state * 6364136223846793005U + 1442695040888963407U;
    sign = 1 - 2 * static_cast<float>(static_cast<int>(state >> 63));
  }
  std::vector<float> to(from.size());
  for (size_t step = 0; step < steps; ++step) {
    RotateOneStep(from.data(), &signs[step], half, to.data());
    from.swap(to);
  }
  // Two steps double the length.
  const float shrink = std::ldexp(1.0F, -doublings);
  for (float& component : from) component *= shrink;
  return from;
}

float ProductOf(std::span<const float> a, std::span<const float> b) {
  float sum = 0;
  for (size_t i = 0; i < a.size(); ++i) sum += a[i] * b[i];
  return sum;
}

double ProductOf(std::span<const int8_t> a, std::span<const int8_t> b) {
  int32_t product = 0;
  DotProducts(a.data(), b.data(), a.size(), std::span(&product, 1));
  return product;
}

// Entry n becomes the sum of the four components that the bits of n select, less the smallest such sum, in steps.
void FillSignTable(const float* components, float step, uint8_t* table) {
  std::array<float, 16> sums = {};
  for (size_t bit = 0; bit < 4; ++bit) sums[0] -= std::min(0.0F, components[bit] / step);
  for (size_t bit = 0; bit < 4; ++bit) {
    const size_t known = size_t{1} << bit;
    for (size_t n = 0; n < known; ++n) sums[known + n] = sums[n] + components[bit] / step;
  }
  // NOLINTNEXTLINE(bugprone-incorrect-roundings): the sums are not negative.
  for (size_t n = 0; n < sums.size(); ++n) table[n] = static_cast<uint8_t>(sums[n] + 0.5F);
}

// The dot product at which a vector of length n has a given similarity is constant + n * (linear + n * square).
struct ProductNeeded {
  float constant = 0;
  float linear = 0;
  float square = 0;
};

ProductNeeded ProductNeededFor(data::Similarity function, float similarity) {
  if (function == data::Similarity::kDotProduct) return {.constant = similarity};
  if (function == data::Similarity::kCosine) return {.linear = similarity};
  return {.constant = similarity / 2, .square = 0.5F};
}

}  // namespace

size_t SketchBytes(size_t dimension, size_t count) {
  return (count + kSignLanes - 1) / kSignLanes * GroupBytes(dimension);
}

VectorSketches::VectorSketches(std::span<const int8_t> centre)
    : centre_(Rotated(centre)), centre_square_(std::max(1.0F, ProductOf(centre_, centre_))) {}

void VectorSketches::Add(const CompactVectors& vectors, size_t i) {
  const size_t lane = count_++ % kSignLanes;
  const size_t group_bytes = GroupBytes(vectors.dimension());
  if (lane == 0) groups_.append(group_bytes, '\0');
  char* group = groups_.data() + groups_.size() - group_bytes;

  const std::vector<float> vector = Rotated(vectors.components(i));
  const float along = ProductOf(vector, centre_) / centre_square_;
  float square = 0;           // |r|^2
  float residual_signed = 0;  // <r, s>
  float centre_signed = 0;    // <c, s>
  for (size_t row = 0; row < vector.size() / 8; ++row) {
    unsigned signs = 0;
    for (size_t bit = 0; bit < 8; ++bit) {
      const float centre = centre_[8 * row + bit];
      const float residual = vector[8 * row + bit] - along * centre;
      signs |= static_cast<unsigned>(!std::signbit(residual)) << bit;
      square += residual * residual;
      residual_signed += std::abs(residual);
      centre_signed += std::copysign(1.0F, residual) * centre;
    }
    group[sizeof(SketchFactors) + row * kSignLanes + lane] = static_cast<char>(signs);
  }

  const float weight = residual_signed == 0 ? 0 : square / residual_signed;
  SketchFactors factors;
  std::memcpy(&factors, group, sizeof factors);
  factors.along[lane] = vectors.scale(i) * (along - weight * centre_signed / centre_square_);
  factors.weight[lane] = vectors.scale(i) * weight;
  factors.norm[lane] = vectors.norm(i);
  std::memcpy(group, &factors, sizeof factors);
}

SketchFilter::SketchFilter(data::Similarity function, const CompactVectors& query)
    : function_(function),
      query_(query),
      query_square_(ProductOf(query.components(0), query.components(0))) {
  const std::vector<float> rotated = Rotated(query.components(0));
  const size_t tables = rotated.size() / 4;
  float widest = 1;
  for (size_t table = 0; table < tables; ++table) {
    float width = 0;
    for (size_t bit = 0; bit < 4; ++bit) width += std::abs(rotated[4 * table + bit]);
    widest = std::max(widest, width);
  }
  const size_t entry_max =
      std::min<size_t>(kSignTableEntryMax, std::numeric_limits<uint16_t>::max() / tables);
  const float step = widest / static_cast<float>(entry_max);
  // A bit that is set turns -q into +q.
  step_ = 2 * step;
  low_.resize(tables / 2 * kSignLanes);
  high_.resize(low_.size());
  for (size_t row = 0; row < tables / 2; ++row) {
    FillSignTable(&rotated[8 * row], step, &low_[row * kSignLanes]);
    FillSignTable(&rotated[8 * row + 4], step, &high_[row * kSignLanes]);
  }
  // <q, s> is 0 on average over all s. Taking the base from the rounded entries keeps their errors from adding up.
  const int entries =
      std::accumulate(low_.begin(), low_.end(), 0) + std::accumulate(high_.begin(), high_.end(), 0);
  base_ = -step_ * static_cast<float>(entries) / kSignLanes;
}

void SketchFilter::SetCentre(std::span<const int8_t> centre) {
  const double product = ProductOf(query_.components(0), centre);
  const double along_square = product * product / std::max(1.0, ProductOf(centre, centre));
  // Rounding adds a twelfth of a squared step to the variance, for each table.
  const size_t tables = 2 * low_.size() / kSignLanes;
  const double variance = kSketchVariance * std::max(0.0, query_square_ - along_square) +
                          static_cast<double>(tables) * step_ * step_ / 12;
  centre_product_ = static_cast<float>(product);
  margin_ = static_cast<float>(kSketchDeviations * std::sqrt(variance));
}

void SketchFilter::Select(std::string_view groups, size_t count, float least,
                          std::vector<uint32_t>* selected) const {
  THOLOS_CHECK(groups.size() == SketchBytes(query_.dimension(), count));
  selected->clear();
  const size_t group_bytes = GroupBytes(query_.dimension());
  const ProductNeeded needed = ProductNeededFor(function_, least);
  const float scale = query_.scale(0);
  const float offset = base_ + margin_;
  PrefetchBytes(groups.substr(0, kSketchPrefetchBytes));
  for (size_t first = 0, at = 0; first < count; first += kSignLanes, at += group_bytes) {
    PrefetchBytes(groups.substr(std::min(groups.size(), at + kSketchPrefetchBytes), group_bytes));
    SketchFactors factors;
    std::memcpy(&factors, groups.data() + at, sizeof factors);
    const auto* signs = reinterpret_cast<const uint8_t*>(groups.data() + at + sizeof factors);
    const SignSums sums = SumSigns({.signs = signs,
                                    .low = low_.data(),
                                    .high = high_.data(),
                                    .rows = low_.size() / kSignLanes});
    // This loop has no branches, so that the compiler vectorizes it. A NaN selects the vector.
    std::array<uint32_t, kSignLanes> too_far;
    uint32_t all_too_far = 1;
    for (size_t lane = 0; lane < kSignLanes; ++lane) {
      const float signed_sum = step_ * static_cast<float>(sums[lane]) + offset;
      const float most = factors.along[lane] * centre_product_ + factors.weight[lane] * signed_sum;
      const float norm = factors.norm[lane];
      too_far[lane] = static_cast<uint32_t>(
          scale * most < needed.constant + norm * (needed.linear + norm * needed.square));
      all_too_far &= too_far[lane];
    }
    if (all_too_far != 0) continue;
    for (size_t lane = 0; lane < std::min(kSignLanes, count - first); ++lane) {
      if (too_far[lane] == 0) selected->push_back(static_cast<uint32_t>(first + lane));
    }
  }
}

}  // namespace tholos::storage
