// VectorScan: compares one query with one run of vectors after another, and skips those that their sketches rule out.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "data/similarity.h"
#include "storage/index/compact_vectors.h"
#include "storage/index/vector_sketches.h"

namespace tholos::storage {

// Belongs to one search.
class VectorScan {
 public:
  // `query` has one vector, and outlives the scan.
  VectorScan(data::Similarity function, const CompactVectors& query)
      : function_(function), query_(query), filter_(function, query) {}

  data::Similarity function() const { return function_; }
  const CompactVectors& query() const { return query_; }

  // Names the centre of the sketches that Compare gets from now on.
  void SetCentre(std::span<const int8_t> centre) { filter_.SetCentre(centre); }

  struct Match {
    uint32_t vector;  // its number in the run
    float similarity;
  };
  // The vectors of `run` whose similarity exceeds `least`, or all without it, in ascending order. The result is valid
  // until the next call. `run` has the dimension of the query. `sketches` is empty or has the groups of the run
  // (vector_sketches.h), in which case a vector that is barely above `least` may be missing.
  std::span<const Match> Compare(const CompactVectors::View& run, std::string_view sketches,
                                 std::optional<float> least);

 private:
  void CompareAll(const CompactVectors::View& run, std::optional<float> least);
  void CompareSelected(const CompactVectors::View& run, float least);

  const data::Similarity function_;
  const CompactVectors& query_;
  SketchFilter filter_;
  std::vector<uint32_t> selected_;
  std::vector<float> similarities_;
  std::vector<Match> matches_;
};

}  // namespace tholos::storage
