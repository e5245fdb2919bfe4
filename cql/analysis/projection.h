// Projection: writes the row of a result straight from an encoded row, for a SELECT of plain columns.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cql/analysis/row_view.h"
#include "cql/query_processor.h"

namespace tholos::cql {

// It appends the bytes that Selection::AppendRow would.
class Projection {
 public:
  // Nothing if there is no column, or one is a counter or repeated.
  static std::optional<Projection> Of(std::vector<ColumnRef> columns);

  // The regular columns come from RowView::cells.
  void AppendRow(const RowView& view, RowsResult* out) const;

 private:
  std::vector<ColumnRef> columns_;
  // The ids of the regular ones, ascending, and for each column its index among those.
  std::vector<data::ColumnId> regular_;
  std::vector<uint32_t> ranks_;
};

}  // namespace tholos::cql
