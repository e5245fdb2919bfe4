// What a Selection asks of one SSTable, as a RowCursor.
//
// A read of one slice of a wide partition costs one data block: the index says what the partition's
// header holds, and each block says what range tombstone it begins in.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "data/row_cursor.h"
#include "sstable/key_buffer.h"
#include "sstable/table_cursor.h"

namespace tholos::sstable {

class TableSource final : public data::RowCursor {
 public:
  struct Options {
    // It stands for the selection's range, and lies within it.
    data::TokenRange range;
    ReadPattern pattern = ReadPattern::kRandom;
    uint64_t read_ahead_bytes_max = TableCursor::kReadAheadBytesMax;
    // The caller knows that the table has nothing of the selection.
    bool empty = false;
    // partition() has no static row until DecodeStaticRow is called.
    bool defers_static_rows = false;
  };
  // `selection` outlives it.
  TableSource(std::shared_ptr<const SSTable> table, const data::Selection& selection,
              const Options& options);

  data::Step NextPartition() override;
  data::Step NextItem() override;
  base::Task<absl::Status> Wait() override;
  bool SkipTo(std::string_view at) override;
  absl::Status MalformedRow() const override { return cursor_.Corrupt("malformed row"); }

  // A deferred static row, or nothing. Both are for the time between NextPartition and the next move.
  std::string_view static_body() const { return static_body_; }
  absl::Status DecodeStaticRow();

 private:
  // kSeek: to the start of the current slice. kStep: to the next entry.
  enum class Move : uint8_t { kSeek, kStep };

  bool MoveToPartition();
  bool SeekHeader();
  // Nothing: the header is elsewhere.
  std::optional<data::Step> TakeHeaderOfSlice();
  data::Step TakeHeader();
  data::Step TakeHeaderValue(std::string_view value);
  void StartItems();

  data::Step NextOfAnyKind();
  bool MoveToItem();
  bool SeekSlice();
  absl::Status Arrive();
  absl::Status ArriveAtSlice();
  absl::Status ArriveAtEntry(std::string_view clustering);
  void EndItems();
  void LeaveSlice();
  void EnterSlice();
  std::optional<data::Step> TakeItem();
  void Say(std::string_view at, const data::Deletion& deletion);
  absl::StatusOr<data::Deletion> InEffect() const;
  bool IsBeyondSlice(std::string_view clustering) const;
  bool IsBeforeSlice(std::string_view clustering) const;
  data::Step Fail(absl::Status error);

  const data::Selection& selection_;
  const data::TokenRange range_;
  TableCursor cursor_;
  const bool has_ranges_;  // the table has range tombstones
  const bool defers_static_rows_;
  std::string_view static_body_;
  absl::Status error_;
  bool ended_ = false;
  bool started_ = false;
  bool settled_ = false;            // the cursor has made its move
  bool at_slice_ = false;           // its first move went to a slice, not to a partition's header
  bool at_next_partition_ = false;  // the cursor stands behind the current partition's last row
  // Nothing is pending, so the next entry is the next item if it is a plain row of the slice.
  bool stepping_ = false;

  std::string prefix_;  // of the current partition
  KeyBuffer sought_;    // the entry key of the last seek
  data::SlicesLeft slices_;
  Move move_ = Move::kStep;
  bool arrived_ = false;  // the cursor made this move before the header was taken
  size_t seeks_left_ = 0;
  // This deletion is in effect in the table from the cursor's entry to where the slice goes on.
  data::Deletion in_effect_;
  // Reversed: below this key what is in effect is what the next entry says.
  std::optional<std::string> changes_below_;

  // What is to be given next: changes, then the row of the cursor's entry.
  std::vector<data::DeletionChange> said_;
  size_t said_next_ = 0;
  std::string_view row_body_;  // empty: none
};

}  // namespace tholos::sstable
