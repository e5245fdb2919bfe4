#include "coordinator/read/scan_lane.h"

#include <utility>

#include "data/scan/partial.h"

namespace tholos::coordinator {

void ScanLane::Append(const data::ScanCommand& command, ScanPage part, data::Token until) {
  data::MergeScanGroups(command, std::move(part.groups), &page.groups);
  for (data::Partition& partition : part.partitions) {
    rows += partition.rows.size();
    row_bytes += data::ApproximateBytes(partition);
    page.partitions.push_back(std::move(partition));
  }
  page.read_until = part.read_until;
  page.scanned_rows += part.scanned_rows;
  page.tombstones += part.tombstones;
  done = until;
}

bool ScanLane::IsFull(const data::ScanCommand& command) const {
  return command.is_in_token_order() &&
         (Found() >= command.groups_max ||
          row_bytes + data::ScanGroupsBytes(command, page.groups) >= data::kScanGroupBytes);
}

}  // namespace tholos::coordinator
