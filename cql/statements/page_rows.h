// The two forms of a coordinator::ReadPage, with the same calls, for RowReader. They are those of data::PartitionReader.
#pragma once

#include <span>
#include <string_view>

#include "cql/analysis/row_view.h"
#include "data/partition_reader.h"

namespace tholos::cql {

class DecodedPageRows {
 public:
  explicit DecodedPageRows(std::span<const data::Partition> partitions) : later_(partitions) {}

  bool NextPartition() {
    if (later_.empty()) return false;
    partition_ = later_.data();
    later_ = later_.subspan(1);
    rows_taken_ = 0;
    return true;
  }
  const data::DecoratedKey& key() const { return partition_->key; }
  const data::Row* static_row() const {
    return partition_->static_row.has_value() ? &*partition_->static_row : nullptr;
  }
  bool NextLiveRow() {
    if (rows_taken_ == partition_->rows.size()) return false;
    row_ = &partition_->rows[rows_taken_++];
    return true;
  }
  std::string_view clustering() const { return row_->clustering; }
  bool AtEnd() const { return later_.empty() && rows_taken_ == partition_->rows.size(); }
  // Points `*view` to the present row.
  void Show(RowView* view) const { view->row = row_; }

 private:
  std::span<const data::Partition> later_;
  const data::Partition* partition_ = nullptr;
  size_t rows_taken_ = 0;
  const data::Row* row_ = nullptr;
};

class EncodedPageRows : public data::PartitionReader {
 public:
  // `decodes`: views get RowView::row, and not RowView::cells.
  EncodedPageRows(const data::EncodedPartitions& partitions, int64_t now_seconds, bool decodes)
      : PartitionReader(partitions, now_seconds), decodes_(decodes) {}

  void Show(RowView* view) {
    if (decodes_) {
      Decode(&row_);
      view->row = &row_;
    } else {
      view->cells = cells();
    }
  }

 private:
  const bool decodes_;
  data::Row row_;
};

}  // namespace tholos::cql
