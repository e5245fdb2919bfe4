// The request and the result of Coordinator::Scan.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "data/scan/scan.h"

namespace tholos::coordinator {

struct ScanRequest {
  // Its groups_max is the number of groups or rows that the caller can use. A page in token order may
  // have more, or fewer.
  data::ScanCommand command;
  // Only for results in token order: where to resume, and whether a page that has a group may end when
  // half of the time is over. A scan for rows resumes only at the start of a token, and always may.
  std::optional<data::Position> after;
  bool paged = false;
};

struct ScanPage {
  std::vector<data::ScanGroup> groups;  // Complete, in the order of their keys.
  std::vector<data::Partition> partitions;
  // Where the next page begins. Only results in token order have more than one page.
  std::optional<data::Position> next;
  // Only for rows: the caller must use ordinary reads from `next` up to and including this token.
  std::optional<data::Token> read_until;
  uint64_t scanned_rows = 0;  // Only for rows.
  uint64_t tombstones = 0;
};

}  // namespace tholos::coordinator
