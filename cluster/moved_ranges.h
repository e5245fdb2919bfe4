// MovedRanges: what this node has fetched already of a change of the ring, in the file ring.moved:
//
//   sealed_file.h, magic "THOLMOVE", version 1, body:
//     began    varint: the change's epoch
//     count    varint, then each: source (16 bytes), table (16 bytes), start, end (8 bytes each)
//
// The nil source stands for all sources of a range.
//
// A file of another change, or a damaged one, stands for nothing: then all is fetched again, which
// changes nothing.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "base/async/semaphore.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "data/read.h"
#include "data/schema/schema.h"
#include "ring/placement.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::cluster {

class MovedRanges {
 public:
  MovedRanges(base::FileSystem& fs, std::string directory)
      : fs_(fs), directory_(std::move(directory)) {}

  // What was noted of this change, or nothing.
  base::Task<void> Load(uint64_t began);
  // Nothing counts as fetched any more, whatever change it was for.
  base::Task<absl::Status> Forget();
  bool empty() const { return moved_.empty(); }
  // The parts of `ranges` that have not been fetched from `source`.
  std::vector<data::TokenRange> Left(const ring::NodeId& source, const data::TableId& table,
                                     std::vector<data::TokenRange> ranges) const;
  base::Task<absl::Status> Add(ring::NodeId source, data::TableId table,
                               std::vector<data::TokenRange> ranges);
  // These tokens of these tables no longer count as fetched by that change.
  base::Task<absl::Status> Remove(uint64_t began,
                                  std::vector<std::shared_ptr<const data::TableSchema>> tables,
                                  sstable::TokenIntervals tokens);

 private:
  // Both need a unit of `writing_`.
  base::Task<void> Read(uint64_t began);
  base::Task<absl::Status> Write();

  base::FileSystem& fs_;
  const std::string directory_;
  base::Semaphore writing_{1};
  uint64_t began_ = 0;
  std::map<std::pair<ring::NodeId, data::TableId>, std::vector<data::TokenRange>> moved_;
};

}  // namespace tholos::cluster
