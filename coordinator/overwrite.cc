#include "coordinator/overwrite.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "data/range_tombstones.h"
#include "replica/timestamp_source.h"

namespace tholos::coordinator {
namespace {

// `existing` is the largest timestamp that the row has to win over.
void RaiseRow(data::Timestamp existing, data::Timestamp timestamp, data::Row* row) {
  if (existing < timestamp) return;
  const data::Timestamp target =
      existing == std::numeric_limits<data::Timestamp>::max() ? existing : existing + 1;
  const auto raise = [=](data::Timestamp& each) {
    if (each == data::kNoTimestamp) return;
    each = each < timestamp ? target - 1 : std::max(each, target);
  };
  raise(row->liveness.timestamp);
  raise(row->deletion.timestamp);
  for (data::ComplexDeletion& each : row->complex_deletions) raise(each.deletion.timestamp);
  for (data::Cell& cell : row->cells) raise(cell.timestamp);
}

void RaiseRows(const data::Partition& found, data::Timestamp timestamp, data::Partition* update) {
  if (update->static_row.has_value()) {
    data::Timestamp existing = found.deletion.timestamp;
    if (found.static_row.has_value())
      existing = std::max(existing, replica::LargestTimestamp(*found.static_row));
    RaiseRow(existing, timestamp, &*update->static_row);
  }
  data::RangeLookup ranges(found.range_tombstones);
  auto old = found.rows.begin();
  for (data::Row& row : update->rows) {
    data::Timestamp existing =
        std::max(found.deletion.timestamp, ranges.At(row.clustering).timestamp);
    while (old != found.rows.end() && old->clustering < row.clustering) ++old;
    if (old != found.rows.end() && old->clustering == row.clustering)
      existing = std::max(existing, replica::LargestTimestamp(*old));
    RaiseRow(existing, timestamp, &row);
  }
}

// Returns tombstones for what lies under the partition and range deletions of `update` and is too
// new for them. The tombstones still have the timestamps of those deletions.
data::Partition TombstonesForNewerRows(const data::Partition& found,
                                       const data::Partition& update) {
  data::Partition tombstones{.key = update.key};
  const data::Deletion& whole = update.deletion;
  if (!whole.live() && found.static_row.has_value()) {
    data::Row row;
    for (const data::Cell& cell : found.static_row->cells) {
      if (whole.Covers(cell.timestamp)) continue;
      row.cells.push_back(
          data::Cell::Tombstone(cell.column, whole.timestamp, whole.local_seconds).At(cell.path));
    }
    if (!row.IsEmpty()) tombstones.static_row = std::move(row);
  }
  data::RangeLookup ranges(update.range_tombstones);
  for (const data::Row& row : found.rows) {
    const data::Deletion covering = data::Reconcile(whole, ranges.At(row.clustering));
    if (!covering.live() && !covering.Covers(replica::LargestTimestamp(row)))
      tombstones.rows.push_back({.clustering = row.clustering, .deletion = covering});
  }
  return tombstones;
}

}  // namespace

void RaiseAboveExisting(const data::Partition& found, data::Timestamp timestamp,
                        data::Partition* update) {
  if (replica::LargestTimestamp(found) < timestamp) return;
  data::Partition tombstones = TombstonesForNewerRows(found, *update);
  RaiseRows(found, timestamp, update);
  RaiseRows(found, timestamp, &tombstones);
  if (!tombstones.IsEmpty()) data::MergeInto(update, std::move(tombstones));
}

}  // namespace tholos::coordinator
