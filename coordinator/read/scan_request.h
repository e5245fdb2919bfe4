// The request and the result of Coordinator::Scan.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "data/scan/scan.h"

namespace tholos::coordinator {

struct ScanRequest {
  // Its groups_max is the number of groups that the caller can use. A page may have more, or fewer.
  data::ScanCommand command;
  // Only for groups by partition: where to resume, and whether a page that has a group may end when
  // half of the time is over.
  std::optional<data::Position> after;
  bool paged = false;
};

struct ScanPage {
  std::vector<data::ScanGroup> groups;  // Complete, in token order.
  // Where the next page begins. Only groups by partition have more than one.
  std::optional<data::Position> next;
  uint64_t tombstones = 0;
};

}  // namespace tholos::coordinator
