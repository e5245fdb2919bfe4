// Which SSTables to drop or rewrite because their contents have expired or are deleted. All of this is pure.
//
// A tombstone or an expired value must stay while another SSTable may have an older value that is alive. An SSTable in
// which everything is dead has none, so it holds nothing back. Files whose write times reach into each other therefore
// go one by one:
//
//   write time   [ dead ]
//                      [ dead ]            The first is dropped unread. The second touches a live file, so it is
//                            [ live ]      rewritten, and only its last moments remain.
//
// If older files prevent the purge, they join the rewrite, provided that it frees enough of all of them.
#pragma once

#include <cstdint>
#include <vector>

#include "sstable/compaction/picker.h"
#include "sstable/statistics.h"

namespace tholos::sstable {

// The share of an SSTable's cells, row markers and tombstones that have expired or were deleted before `seconds`.
double DeadShare(const TableStatistics& statistics, int64_t seconds);
// The share of its bytes that values take, roughly. Keys and timestamps stay when a value expires.
double ValueShare(const TableStatistics& statistics);

// Whether nothing in it can matter any more.
bool MayDropUnread(const CompactionCandidate& table, const PickerState& state);

// The inputs of a compaction that frees enough of `table`, or none.
std::vector<CompactionCandidate> InputsToFreeGarbageOf(const CompactionCandidate& table,
                                                       const PickerState& state,
                                                       const CompactionStrategy& strategy);

}  // namespace tholos::sstable
