#include "storage/index/vector_scan.h"

#include <algorithm>

#include "storage/index/prefetch.h"

namespace tholos::storage {
namespace {

// Selected vectors are scattered, so each is a cache miss. This many are fetched ahead of the one that is compared.
constexpr size_t kVectorsPrefetched = 4;

void PrefetchVector(const CompactVectors::View& vector) {
  __builtin_prefetch(vector.scales.data());
  __builtin_prefetch(vector.norms.data());
  PrefetchBytes(vector.components);
}

}  // namespace

std::span<const VectorScan::Match> VectorScan::Compare(const CompactVectors::View& run,
                                                       std::string_view sketches,
                                                       std::optional<float> least) {
  matches_.clear();
  if (sketches.empty() || !least.has_value()) {
    CompareAll(run, least);
    return matches_;
  }
  filter_.Select(sketches, run.count, *least, &selected_);
  // A vector costs about twice as much on its own as in a sequential pass.
  if (2 * selected_.size() > run.count) {
    CompareAll(run, least);
  } else {
    CompareSelected(run, *least);
  }
  return matches_;
}

void VectorScan::CompareAll(const CompactVectors::View& run, std::optional<float> least) {
  similarities_.resize(run.count);
  query_.Compare(function_, 0, run, similarities_);
  for (uint32_t i = 0; i < run.count; ++i) {
    if (!least.has_value() || similarities_[i] > *least) matches_.push_back({i, similarities_[i]});
  }
}

void VectorScan::CompareSelected(const CompactVectors::View& run, float least) {
  size_t prefetched = 0;
  for (size_t i = 0; i < selected_.size(); ++i) {
    for (; prefetched < std::min(selected_.size(), i + 1 + kVectorsPrefetched); ++prefetched) {
      PrefetchVector(run.Part(selected_[prefetched], 1));
    }
    float similarity = 0;
    query_.Compare(function_, 0, run.Part(selected_[i], 1), std::span(&similarity, 1));
    if (similarity > least) matches_.push_back({selected_[i], similarity});
  }
}

}  // namespace tholos::storage
