#include "storage/index/nearest_places.h"

#include <algorithm>

#include "absl/container/flat_hash_set.h"
#include "base/status_macros.h"
#include "sstable/compaction/token_interval.h"
#include "storage/index/places.h"

namespace tholos::storage {

NearestPlaces::NearestPlaces(const data::IndexQuery& query) : count_(query.limit) {
  if (query.parts.empty()) selected_ = PlacesOf(query.range, query.after);
  for (const data::TokenRange& part : query.parts) {
    const auto common =
        sstable::Intersection(sstable::IntervalOf(part), sstable::IntervalOf(query.range));
    if (!common.has_value()) continue;
    for (data::Slice& slice : PlacesOf(sstable::RangeOf(*common), query.after))
      selected_.push_back(std::move(slice));
  }
}

bool NearestPlaces::Add(float similarity, std::string_view place) {
  if (!Wants(similarity)) return false;
  const auto behind =
      std::partition_point(selected_.begin(), selected_.end(),
                           [place](const data::Slice& slice) { return slice.lower <= place; });
  if (behind == selected_.begin() || !std::prev(behind)->Contains(place)) return false;
  if (full()) {
    std::pop_heap(best_.begin(), best_.end(), std::greater<>());
    best_.back().first = similarity;
    best_.back().second.assign(place);
  } else {
    best_.emplace_back(similarity, place);
  }
  std::push_heap(best_.begin(), best_.end(), std::greater<>());
  least_ = best_.front().first;
  return true;
}

absl::StatusOr<data::IndexMatches> NearestPlaces::Take() {
  data::IndexMatches matches{.more = full()};
  std::sort(best_.begin(), best_.end(), std::greater<>());
  absl::flat_hash_set<std::string_view> taken;  // a row may have had several vectors
  taken.reserve(best_.size());
  matches.places.reserve(best_.size());
  matches.similarities.reserve(best_.size());
  for (const auto& [similarity, place] : best_) {
    if (!taken.insert(place).second) continue;
    THOLOS_ASSIGN_OR_RETURN(data::Position position, DecodePlace(place));
    matches.places.push_back(std::move(position));
    matches.similarities.push_back(similarity);
  }
  return matches;
}

}  // namespace tholos::storage
