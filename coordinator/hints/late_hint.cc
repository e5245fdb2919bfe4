#include "coordinator/hints/late_hint.h"

#include <algorithm>
#include <vector>

namespace tholos::coordinator {

bool RemoveLiveValues(data::Partition* update, int64_t now_seconds) {
  // An expired value counts as a deletion, also on a target whose clock is behind.
  data::ExpirePartition(update, now_seconds);
  bool removed = false;
  const auto strip = [&](data::Row& row) {
    removed |= row.LiveAt(now_seconds);
    std::erase_if(row.complex_deletions, [&](const data::ComplexDeletion& each) {
      return std::ranges::any_of(row.CellsOf(each.column), [&each](const data::Cell& cell) {
        return !cell.tombstone && cell.timestamp - 1 == each.deletion.timestamp;
      });
    });
    if (row.liveness.LiveAt(now_seconds)) row.liveness = {};
    std::erase_if(row.cells, [](const data::Cell& cell) { return !cell.tombstone; });
  };
  for (data::Row& row : update->rows) strip(row);
  std::erase_if(update->rows, [](const data::Row& row) { return row.IsEmpty(); });
  if (update->static_row.has_value()) {
    strip(*update->static_row);
    if (update->static_row->IsEmpty()) update->static_row.reset();
  }
  return removed;
}

}  // namespace tholos::coordinator
