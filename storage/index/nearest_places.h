// NearestPlaces: of the places that a search by a vector comes across, those of the greatest similarities.
#pragma once

#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "data/index_query.h"

namespace tholos::storage {

class NearestPlaces {
 public:
  // Keeps as many as the query's limit, of its range and parts.
  explicit NearestPlaces(const data::IndexQuery& query);

  bool full() const { return best_.size() == count_; }
  bool Wants(float similarity) const { return similarity > least_ || !full(); }
  // What a similarity has to exceed to be wanted, once it is full.
  std::optional<float> least() const { return full() ? std::optional(least_) : std::nullopt; }
  // Whether it is one of them now.
  bool Add(float similarity, std::string_view place);

  // The nearest first, each place once.
  absl::StatusOr<data::IndexMatches> Take();

 private:
  const size_t count_;
  std::vector<data::Slice> selected_;                // sorted, disjoint
  std::vector<std::pair<float, std::string>> best_;  // a heap, the least first
  float least_ = std::numeric_limits<float>::lowest();
};

}  // namespace tholos::storage
