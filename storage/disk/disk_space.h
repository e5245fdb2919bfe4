// How a node's disk space is divided. All of this is pure; disk_budget.h keeps the figures current.
//
// The unit is 1/256 of what the node has or could have: its SSTables and the available space. Files of other programs
// thus only make the disk smaller. Each use must leave some units for those to its left:
//
//   units left  0       1                 9           11        12            13             14       28
//               | state |   compaction    | deletions | streams | read repair | coordination | data   | hints ...
//
// The reserve is therefore 5.5 % of a small disk, and 28 GiB of a disk of 512 GiB or more. Compactions write SSTables of at most
// one unit, and need about one of them for each run that they merge. What memtables hold counts as written.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "storage/disk/disk_use.h"

namespace tholos::storage {

// A file system of the node other than that of its tables. Nothing is compacted there, so it needs only a small reserve.
struct SideDisk {
  std::string path;  // of a directory on it, the commit log's if it has that
  bool has_log = false;
  int64_t free = 0;
  int64_t unit = 0;  // DiskSpace::unit_min

  // What is left is for deletes and the node's state.
  bool IsFull() const { return free < 4 * unit; }
  // Hints and the work files of restores stop earlier, so that they never fill the commit log's disk.
  bool Admits(DiskUse use, int64_t bytes) const {
    return use < DiskUse::kStream || free - bytes >= 8 * unit;
  }
};

// In bytes.
struct DiskSpace {
  static constexpr int64_t kUnmeasured = int64_t{1} << 50;

  int64_t unit_min = 1 << 20;
  int64_t free = kUnmeasured;  // of the file system
  int64_t reserve_file = 0;
  int64_t stored = 0;       // SSTables
  int64_t unflushed = 0;    // memtables
  int64_t reclaimable = 0;  // of `stored`, estimated
  int64_t freeing = 0;      // of that, by the compactions that run or are due
  int64_t reserved = 0;     // by the compactions that run
  int64_t borrowed = 0;     // of that, what they have taken and will give back
  bool awaited = false;     // A compaction waits for room.
  bool full = false;        // New data is refused until two units are there, or about to come.
  bool log_full = false;    // The commit log has another file system, which is full.

  int64_t Unit() const;
  // What the use may still take. It is negative by as much as is missing.
  int64_t Room(DiskUse use) const;
  // The room for new data, apart from what compactions need for the moment.
  int64_t LastingRoom() const;
  bool NextFull() const {
    return log_full || Room(DiskUse::kData) <= (full && freeing < 2 * Unit() ? 2 * Unit() : 0);
  }
  bool IsMostlyEmpty() const {
    return free < kUnmeasured / 2 && !IsTight() && Room(DiskUse::kData) > 2 * stored;
  }
  // From here on, compaction prefers free space to few writes.
  bool IsShort() const { return IsTight() || Room(DiskUse::kData) < stored / 4; }
  bool IsTight() const { return Room(DiskUse::kData) < TightBelow(); }
  int64_t TightBelow() const { return 8 * Unit(); }

  // A write takes its size twice: in the commit log, and in an SSTable.
  bool Admits(DiskUse use, uint64_t write_bytes) const;
  // The expected state after the memtables are flushed and the compactions have ended.
  DiskSpace AfterBackgroundWork() const;
  // From 0 to 1: how much writes are slowed down, so that compactions free space before it runs out.
  double Backpressure() const;

  // What one compaction can have at all, and what one that nobody has asked for may plan with.
  int64_t CompactionRoomMax() const;
  int64_t CompactionRoom() const;
  bool MayReserve(int64_t bytes, bool frees_space) const;
  // The share of replaced rows at which a table's runs are merged, if the space is short.
  std::optional<double> SpaceBound() const;

  // What the commit logs of all shards hold before they are flushed. It also bounds the size of a flush.
  int64_t LogBytes() const;
  // The size that the reserve file should have now, if memtables reach `unflushed_peak`.
  int64_t ReserveFileBytes(int64_t unflushed_peak) const;
  // Whether a write should take its space from the reserve file, so that the file system keeps some.
  bool DrawsOnReserveFile(int64_t bytes) const {
    return reserve_file > 0 && free - bytes < 2 * Unit();
  }
};

}  // namespace tholos::storage
