// MergedRows: the merge of the memtables and SSTables that a read needs, with rows that stay encoded.
//
// It gives what data::MergeSources gives of the same sources, without the cells of dropped columns. A row is decoded only if
// several inputs have different parts of it, or a tombstone covers a part of it. Three rules keep it from reading what cannot
// matter:
//
//   1. A file is opened when the merge reaches its first token, or, within one partition, its clustering bounds.
//   2. A file whose bounds lie outside the slices is never opened.
//   3. Under a tombstone that is newer than all of a file, that file seeks to where the tombstone may end.
//
//   window 3                     [x y z]     A read of the last two rows opens only window 3.
//   window 2             [p q r]
//   window 1     [a b c]
//
// A file that may have a tombstone or a static row of the partition (sstable/partition_marks.h), and a file without bounds, is exempt
// from 2 and from the second half of 1. The output depends on the data alone, and not on which files were skipped.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "base/seeded_bugs.h"
#include "data/dropped_cells.h"
#include "data/row_cursor.h"
#include "storage/read/cursor_memory.h"
#include "storage/shards/range_view.h"
#include "storage/shards/table_view.h"

namespace tholos::sstable {
class TableSource;
}  // namespace tholos::sstable

namespace tholos::storage {

// It is used like a data::RowCursor, except that NextItem may also return kSkipped. So each call does a bounded amount of work.
class MergedRows {
 public:
  struct Options {
    sstable::ReadPattern pattern = sstable::ReadPattern::kRandom;
    base::SeededBugs faults = {};
    uint64_t read_ahead_bytes = kSharedReadAheadBytes;  // of a range, for all files together
    // A static row that needs no merge is given by static_body(), and not by partition().
    bool keeps_static_rows_encoded = false;
    // If set, a row may lack cells that this command does not need, as long as data::KeepColumns makes the same of it. It names
    // columns, and outlives the merge.
    const data::ReadCommand* reduces_for = nullptr;
  };
  // `selection` outlives it.
  MergedRows(const data::Selection& selection, data::DroppedCells dropped, const Options& options);
  MergedRows(const MergedRows&) = delete;

  // One of these comes first. The view outlives the merge. The first is for a selection with a key, on the shard that owns it.
  void AddPartitionOf(const TableView& view);
  void AddRangeOf(const RangeView& view);

  data::Step NextPartition();
  data::Step NextItem();
  base::Task<absl::Status> Wait();
  void BeforeSuspend(const data::RowCursor::Needs& needs);
  absl::Status MalformedRow() const;

  const data::PartitionHeader& partition() const { return *header_; }
  // It is empty or unchecked, and valid until NextItem.
  std::string_view static_body() const { return static_body_; }
  std::string_view clustering() const { return clustering_; }
  std::string_view body() const { return body_; }
  const data::Deletion& deletion() const { return range_deletion_; }

  size_t files_opened() const { return files_opened_; }

 private:
  struct Input {
    std::unique_ptr<data::RowCursor> cursor;
    sstable::TableSource* file = nullptr;     // the cursor, unless it is a memtable's
    std::span<const FilePiece> later_pieces;  // of its sorted run
    data::Timestamp newest = std::numeric_limits<data::Timestamp>::max();
    data::Deletion range_deletion;  // It is in effect up to `item`.
    data::Step item =
        data::Step::kEnd;  // kPartition: the cursor has not reached its partition yet.
    uint8_t covered = 0;   // So many items in a row were covered.
    bool may_have_dropped_cells = false;
  };
  using Inputs = absl::InlinedVector<Input*, 4>;
  // A shard or a sorted run that the merge has not reached.
  struct Unreached {
    data::Token token = 0;
    Input* run = nullptr;
    size_t shard = 0;
  };
  // A file of the one partition that the merge has not reached.
  struct Unopened {
    const ViewedFile* file = nullptr;
    const data::Slice* keys = nullptr;
  };

  // The vector's own `resize` and `swap` cost more than the rest of a small partition's merge, and `clear` frees its memory.
  static void Shorten(Inputs* inputs, size_t size) {
    while (inputs->size() > size) inputs->pop_back();
  }

  // merged_partitions.cc
  bool IsNeeded(const ViewedFile& file) const;
  void AddMemtables(const TableView& view, MemtableReader reader);
  void AddRun(const SortedRun& run);
  void Open(const ViewedFile& file, data::TokenRange range, Input* input);
  bool OpenIfItHasTheKey(const ViewedFile& file);
  void AwaitNextPiece(Input* run);
  void Reach();
  bool AdvancePartitions();
  absl::Status TakeStaticBodies();
  void TakeHeaders();

  // merged_rows.cc
  bool IsBefore(const Input& a, const Input& b) const;
  bool OpensLater(const Unopened& a, const Unopened& b) const;
  bool IsReached(const data::Slice& keys) const;
  void OpenNextFile();
  void OpenOverlappingFiles();
  bool AdvanceItems(size_t first = 0);
  void SiftDown();
  Input* PopItem();
  bool HasSameItem(size_t index) const;
  bool SkipCovered();
  void CheckOrderOfRow();
  data::Step TakeChange();
  data::Step TakeRow();
  data::Step TakeVersions();
  bool TakeReduced();
  data::Step TakeDecoded(std::span<Input* const> versions);

  const data::Selection& selection_;
  const data::DroppedCells dropped_;
  const Options options_;
  const RangeView* range_ = nullptr;
  uint64_t read_ahead_bytes_max_ = 0;  // of each file
  uint64_t filter_hash_ = 0;
  size_t files_opened_ = 0;
  bool started_ = false;
  absl::Status error_;

  absl::InlinedVector<Input, 4> inputs_;       // It never grows beyond what was reserved.
  std::vector<Unreached> unreached_;           // a heap
  Inputs partitions_;                          // a heap of those on a later partition
  Inputs members_;                             // those on the present partition
  absl::InlinedVector<Unopened, 4> unopened_;  // a heap
  const data::Slice* last_opened_ = nullptr;
  Inputs items_;                // a heap of the members that have an item
  bool first_is_used_ = false;  // The first of `items_` must move.
  Inputs moving_;               // These must move, and are in no heap. After kWait, they wait.

  const data::PartitionHeader* header_ = &merged_header_;
  data::PartitionHeader merged_header_;
  std::string_view static_body_;
  data::Deletion range_deletion_;
  data::Deletion covering_;  // that, or else the partition's tombstone
  std::string_view clustering_;
  std::string_view body_;
  const Input* source_ = nullptr;  // of the present row
  std::string merged_body_;
  // Only costly checks keep the last row's position.
  std::unique_ptr<data::Position> checked_;
};

}  // namespace tholos::storage
