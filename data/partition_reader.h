// PartitionReader: the live rows of encoded partitions, one at a time, as views into their bytes.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "base/coding.h"
#include "data/encoded_result.h"

namespace tholos::data {

struct LiveCell {
  ColumnId column;
  std::string_view path;
  std::string_view value;
};

// Removes the row tombstone and the dead cells.
void KeepLiveCells(int64_t now_seconds, Row* row);

class PartitionReader {
 public:
  // `partitions` outlive it.
  PartitionReader(const EncodedPartitions& partitions, int64_t now_seconds)
      : in_(partitions.view()), now_seconds_(now_seconds) {}

  // Skips what is left of the present partition. False at the end.
  bool NextPartition();
  const DecoratedKey& key() const { return head_.key; }
  // Its live cells. Null unless it is live.
  const Row* static_row() const {
    return head_.static_row.has_value() ? &*head_.static_row : nullptr;
  }

  // False at the end of the partition. The accessors below are then unspecified.
  bool NextLiveRow();
  std::string_view clustering() const { return clustering_; }
  // By column and path.
  std::span<const LiveCell> cells() const { return cells_; }
  // Decodes the row, with its live cells only.
  void Decode(Row* row) const;

  // No row, live or dead, and no partition follows.
  bool AtEnd() const { return in_.AtEnd(); }

 private:
  base::Reader in_;
  const int64_t now_seconds_;
  Partition head_;
  size_t rows_left_ = 0;
  std::string_view clustering_;
  std::string_view body_;
  absl::InlinedVector<LiveCell, 16> cells_;
};

}  // namespace tholos::data
