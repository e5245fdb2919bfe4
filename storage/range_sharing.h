// RangeSharing: what a node needs of its engine to give token ranges to others, and to take them, without
// writing them anew (sstable/slice_copy.h) and without getting in the way of requests.
//
//   one node      ShareRanges ─> outgoing/<name>/7.sst, of which parts are meant ─> Engine::RemoveExport
//                                       │ blocks are copied and checked
//   another one   Engine::MakeIncoming ─> incoming/<name>/7.sst ─> AdoptChecked
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "data/read.h"
#include "sstable/compaction/token_interval.h"
#include "storage/engine.h"

namespace tholos::storage {

// An SSTable that holds a part of some ranges, and maybe more.
struct SharedFile {
  std::string path;              // readable through the FileSystem door
  uint64_t generation = 0;       // the number in its name
  uint64_t written_as = 0;       // and in its footer
  uint64_t bytes = 0;            // of the file
  uint64_t rows = 0;             // statistics; 0 if not known
  sstable::TokenIntervals held;  // what of it is meant; the rest is out of date, or of other ranges
};

// Usable from every shard.
class RangeSharing {
 public:
  virtual ~RangeSharing() = default;

  // As Engine::ExportRanges, without copying: hard links of the SSTables that hold something of `ranges`, in
  // any order. Where several hold little of it each, these are merged into one that has nothing else.
  virtual base::Task<absl::StatusOr<std::vector<SharedFile>>> ShareRanges(
      data::TableId table, std::vector<data::TokenRange> ranges, std::string name) = 0;
  // As Engine::AdoptIncoming, of files that were checked while they were written, and are durable.
  // They hold no token outside `within`.
  virtual base::Task<absl::Status> AdoptChecked(data::TableId table, std::string name,
                                                sstable::TokenIntervals within) = 0;
  // Whether writes wait longer than they would alone, between 0 and 1 (write_pressure.h).
  virtual double WritePressureNow() = 0;
};

}  // namespace tholos::storage
