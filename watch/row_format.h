// RowFormat: turns stored rows into changes, for one version of a table and one choice of columns.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "coordinator/coordinator.h"
#include "cql/analysis/row_view.h"
#include "watch/change.h"

namespace tholos::watch {

class RowFormat {
 public:
  // No names means all columns. kInvalid: the table no longer has one of them.
  static absl::StatusOr<RowFormat> Of(std::shared_ptr<const data::TableSchema> table,
                                      const std::vector<std::string>& names,
                                      uint32_t row_bytes_max);

  const data::TableSchema& table() const { return *table_; }
  const std::shared_ptr<const Columns>& columns() const { return columns_; }
  // Returns a change with the row and its expiry. `row` may be null, and `partition` may have only its key.
  // Its kind is kTooLarge if the row exceeds `row_bytes_max` or was omitted (coordinator::ReadPage).
  absl::StatusOr<Change> Render(Change::Kind kind, const data::Partition& partition,
                                const data::Row* row, int64_t now_seconds) const;
  // Sets the bounds of a change. Returns false if `rows` cannot be told by clustering values.
  bool SetBounds(const data::Slice& rows, Change* change) const;

  // Each rendered row repeats its partition's key and static values, which a page counts once. This ends the page
  // early where the repeats pass 512 KiB.
  absl::Status Shorten(int64_t now_seconds, coordinator::ReadPage* page) const;

 private:
  std::shared_ptr<const data::TableSchema> table_;
  std::vector<cql::ColumnRef> sources_;
  std::shared_ptr<const Columns> columns_;
  size_t row_bytes_max_ = 0;
};

}  // namespace tholos::watch
