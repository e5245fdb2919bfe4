// ScanStep: merges cursors by their entry keys, and gives the rows to an aggregator.
//
// A row that one cursor alone has, and in which everything is live, is never decoded. All others are
// decoded and reconciled as a read does it. Both ways add the same bytes to the digest for the same
// data, because a row has one encoding.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "data/dropped_cells.h"
#include "data/scan/aggregator.h"
#include "storage/dead_reads.h"
#include "storage/scan/scan_cursor.h"

namespace tholos::storage {

class ScanStep {
 public:
  // `command` and `clock` outlive the step.
  ScanStep(const data::ScanCommand& command, const base::Clock& clock, base::Deadline deadline)
      : command_(command), clock_(clock), deadline_(deadline), aggregator_(command) {}

  const data::ScanCommand& command() const { return command_; }
  base::Deadline deadline() const { return deadline_; }
  void set_dropped(data::DroppedCells dropped) { dropped_ = std::move(dropped); }
  // Run adds what it passes. Until this is assigned, nothing is purgeable.
  PurgeableParts& purgeable() { return purgeable_; }
  // Scans the cursors, and yields to the shard's other work in between.
  base::Task<absl::Status> Run(std::deque<ScanCursor>* cursors);
  // A limit was reached.
  bool ended() const { return result_.end.has_value(); }
  data::ScanResult Finish();

 private:
  // Most keys are ordered by a number: the token, then the first 8 bytes of the clustering key. Keys
  // outside the present partition have kOutside instead of those bytes. Equal ranks say nothing.
  static constexpr uint64_t kOutside = ~uint64_t{0};
  struct Input {
    bool is_row() const { return static_cast<uint64_t>(rank) != kOutside; }
    __uint128_t rank = 0;
    ScanCursor* cursor = nullptr;
    data::Deletion range_deletion;
  };

  absl::Status RunUntilBlocked();
  bool OpenNextCursor();
  __uint128_t RankOf(std::string_view key) const;
  void PlaceFirst();
  void DropExhausted(size_t input);
  void TakePlainRows();
  absl::Status TakeFirstEntry();
  absl::Status TakeHeader(size_t inputs);
  // Either sets header_, and puts its whole encoding into encoded_.
  bool TryTakeReducedHeader(size_t inputs);
  absl::Status MergeHeaders(size_t inputs);
  absl::Status TakeDecodedRow(std::string_view clustering, size_t inputs);
  void UpdateCovering(std::string_view clustering);
  void EndPartition();
  void Expire(data::Row* row);
  void Count(char kind, std::string_view key, std::string_view value);
  void Digest(char kind, std::string_view key, std::string_view value);
  void FoldDigest();
  void EndIfTooLarge();

  const data::ScanCommand& command_;
  const base::Clock& clock_;
  const base::Deadline deadline_;
  data::ScanAggregator aggregator_;
  data::DroppedCells dropped_;
  PurgeableParts purgeable_{{}, INT64_MIN};
  data::ScanResult result_;
  uint64_t entries_ = 0;  // Entries and bytes of the merged data, which limit the step.
  uint64_t bytes_ = 0;
  uint64_t rows_ = 0;
  uint64_t turn_bytes_ = 0;
  std::string undigested_;

  // The first `unplaced_` inputs must advance. The others are sorted by their keys.
  std::vector<Input> inputs_;
  size_t unplaced_ = 0;
  // Cursors that have read nothing yet, by descending first token.
  std::vector<ScanCursor*> unopened_;

  std::string prefix_;  // Of the present partition's row keys; empty between partitions.
  data::PartitionHeader header_;
  bool has_range_deletions_ = false;  // Some input has had one in this partition.
  data::Deletion ended_deletion_;     // The greatest range tombstone of exhausted inputs.
  data::Deletion covering_;  // Of the partition or the present range, whichever is greater.
  data::Row row_;
  std::string encoded_;
};

}  // namespace tholos::storage
