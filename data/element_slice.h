// The elements of a collection that a read needs.
#pragma once

#include <vector>

#include "data/partition.h"
#include "data/slice.h"

namespace tholos::data {

struct ElementSlice {
  ColumnId column = 0;
  Slice paths;  // Cell::path
  friend bool operator==(const ElementSlice&, const ElementSlice&) = default;
};

// Returns the same elements in slices that ascend by column and path, and are disjoint and not empty.
std::vector<ElementSlice> Normalized(std::vector<ElementSlice> slices);

}  // namespace tholos::data
