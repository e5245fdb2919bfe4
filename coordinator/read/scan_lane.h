// ScanLane: a token range that is scanned step by step, and what the steps have returned so far.
#pragma once

#include <cstdint>

#include "coordinator/read/scan_request.h"

namespace tholos::coordinator {

struct ScanLane {
  // Adds the result of the tokens in (done, until].
  void Append(const data::ScanCommand& command, ScanPage part, data::Token until);
  // The number of groups or rows.
  uint64_t Found() const { return page.groups.size() + rows; }
  // A result in token order has reached the command's groups_max, or kScanGroupBytes.
  bool IsFull(const data::ScanCommand& command) const;

  // The tokens in (done, last] are still to be scanned.
  data::Token done = 0;
  data::Token last = 0;
  ScanPage page = {};
  uint64_t rows = 0;  // In page.partitions.
  uint64_t row_bytes = 0;
};

}  // namespace tholos::coordinator
