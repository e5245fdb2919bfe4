// Adding values to partial aggregates, and merging the groups of different token ranges.
#pragma once

#include <string_view>
#include <vector>

#include "data/scan/scan.h"

namespace tholos::data {

// `value` is not null, and has a size that the aggregate's column allows.
void AddToPartial(const ScanAggregate& aggregate, std::string_view value, PartialAggregate* to);

// The memory of one group without its key.
size_t ScanGroupBytes(const ScanCommand& command);
// The memory of all `groups`.
size_t ScanGroupsBytes(const ScanCommand& command, const std::vector<ScanGroup>& groups);

// Merges the groups of later tokens into `groups`. Of groups by value, the groups_max with the smallest
// keys remain. They are complete, because each is also among the smallest of any range that has it.
void MergeScanGroups(const ScanCommand& command, std::vector<ScanGroup> later,
                     std::vector<ScanGroup>* groups);

}  // namespace tholos::data
