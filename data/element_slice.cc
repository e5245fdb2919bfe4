#include "data/element_slice.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace tholos::data {

std::vector<ElementSlice> Normalized(std::vector<ElementSlice> slices) {
  std::ranges::sort(slices, {}, [](const ElementSlice& slice) {
    return std::tie(slice.column, slice.paths.lower);
  });
  std::vector<ElementSlice> joined;
  for (ElementSlice& slice : slices) {
    if (slice.paths.IsEmpty()) continue;
    if (joined.empty() || joined.back().column != slice.column ||
        !joined.back().paths.Contains(slice.paths.lower)) {
      joined.push_back(std::move(slice));
    } else if (slice.paths.upper.empty() || !joined.back().paths.Contains(slice.paths.upper)) {
      joined.back().paths.upper = std::move(slice.paths.upper);
    }
  }
  return joined;
}

}  // namespace tholos::data
