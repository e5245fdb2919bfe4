#include "storage/index/vector_set.h"

#include "data/similarity.h"

namespace tholos::storage {

void VectorSet::Add(std::string_view place, std::string_view value) {
  if (value.size() != 4 * vectors_.dimension()) return;
  vectors_.Add(data::FloatsOf(value));
  places_.append(place);
  ends_.push_back(places_.size());
  if (use_ != Use::kSearch || vectors_.dimension() < kSketchedDimensionMin) return;
  if (!sketches_.has_value()) sketches_.emplace(vectors_.components(0));
  sketches_->Add(vectors_, size() - 1);
}

std::string_view VectorSet::SketchesOf(size_t first, size_t count) const {
  if (!sketches_.has_value()) return {};
  const size_t dimension = vectors_.dimension();
  return std::string_view(sketches_->groups())
      .substr(SketchBytes(dimension, first), SketchBytes(dimension, count));
}

}  // namespace tholos::storage
