#include "data/partition_reader.h"

#include "base/check.h"
#include "data/codec.h"
#include "data/encoded_row.h"

namespace tholos::data {

void KeepLiveCells(int64_t now_seconds, Row* row) {
  row->deletion = {};
  std::erase_if(row->cells, [now_seconds](const Cell& cell) { return !cell.LiveAt(now_seconds); });
}

bool PartitionReader::NextPartition() {
  while (rows_left_ > 0) NextLiveRow();
  if (in_.AtEnd()) return false;
  rows_left_ = DecodePartitionHead(&in_, &head_);
  THOLOS_CHECK(in_.ok()) << "a partition that was checked";
  if (head_.static_row.has_value() && head_.static_row->LiveAt(now_seconds_)) {
    KeepLiveCells(now_seconds_, &*head_.static_row);
  } else {
    head_.static_row.reset();
  }
  return true;
}

bool PartitionReader::NextLiveRow() {
  while (rows_left_ > 0) {
    --rows_left_;
    clustering_ = in_.Bytes();
    RowWalk walk(in_.rest());
    // Most rows have as many cells as the one before.
    if (cells_.size() != walk.cells_left()) cells_.resize(walk.cells_left());
    LiveCell* live = cells_.data();
    const int64_t now_seconds = now_seconds_;
    for (EncodedCell cell; walk.Next(&cell);)
      if (cell.LiveAt(now_seconds)) *live++ = {cell.column, cell.path, cell.value};
    THOLOS_CHECK(walk.ok()) << "a row that was checked";
    if (live != cells_.end()) cells_.erase(live, cells_.end());
    body_ = in_.Raw(static_cast<size_t>(walk.position() - in_.rest().begin()));
    if (!cells_.empty() || walk.HasLivenessAt(now_seconds_)) return true;
  }
  return false;
}

void PartitionReader::Decode(Row* row) const {
  base::Reader in(body_);
  THOLOS_CHECK(DecodeRowBody(&in, row).ok()) << "a row that was checked";
  row->clustering = clustering_;
  KeepLiveCells(now_seconds_, row);
}

}  // namespace tholos::data
