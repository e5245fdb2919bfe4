// What SELECT computes: columns and expressions of each row, or of each group of rows.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cql/analysis/cell_needs.h"
#include "cql/analysis/selector_analysis.h"
#include "cql/ast.h"

namespace tholos::cql {

class Selection {
 public:
  // No items: all columns.
  static absl::StatusOr<Selection> Analyze(const SelectStatement& statement,
                                           const data::TableSchema& table,
                                           AnalysisContext* context);

  bool has_aggregates() const { return !aggregates_.empty(); }
  const std::vector<AggregateCall>& aggregates() const { return aggregates_; }
  // One element for each use of a column, also inside aggregates.
  const std::vector<ColumnRef>& columns() const { return columns_; }
  // The static and regular columns among them, each once and in ascending order.
  const std::vector<data::ColumnId>& cell_columns() const { return cell_columns_; }
  // With JSON, one: "[json]".
  std::vector<ResultColumn> ResultColumns() const;
  // The first column used, anywhere, that is of neither kind; nullptr if there is none.
  const ColumnRef* FirstOutside(data::ColumnKind a, data::ColumnKind b) const;
  // The column is used anywhere, also as the argument of a function.
  bool Uses(data::ColumnKind kind, uint32_t index) const;
  // How often the column is selected as it is.
  size_t TimesSelected(data::ColumnKind kind, uint32_t index) const;

  // The selected columns, if each is selected as it is; otherwise empty.
  std::vector<ColumnRef> PlainColumns() const;

  // For one execution: takes the markers' values from the request.
  absl::StatusOr<Evaluation> Bind(Request& request) const;
  void AddNeeds(const Evaluation& evaluation, CellNeeds* needs) const;
  // Appends the row of evaluation.view. kInvalid if a function fails.
  absl::Status AppendRow(Evaluation& evaluation, RowsResult* out) const;

 private:
  struct Item {
    AnalyzedSelector selector;
    std::string name;       // of the result
    std::string json_name;  // "\"name\": "
  };
  absl::Status AppendJson(Evaluation& evaluation, RowsResult* out) const;

  std::string keyspace_;
  std::string table_;
  bool json_ = false;
  size_t row_bytes_max_ = SIZE_MAX;
  std::vector<Item> items_;
  std::vector<Operand> operands_;
  std::vector<AggregateCall> aggregates_;
  std::vector<ColumnRef> columns_;
  std::vector<data::ColumnId> cell_columns_;
  // These two divide them by whether some use needs the whole column.
  std::vector<data::ColumnId> whole_columns_;
  std::vector<ElementUse> element_uses_;
};

// One group of rows on its way to one row of the result. Columns beside aggregates are those of the
// group's first row, or null if there is no row.
class Group {
 public:
  explicit Group(const Selection& selection);

  bool empty() const { return rows_ == 0; }
  // An estimate of its memory.
  size_t bytes() const;
  // The row of evaluation.view.
  absl::Status Add(Evaluation& evaluation);
  // Then it is empty again.
  absl::Status Finish(Evaluation& evaluation, RowsResult* out);
  void Reset();

 private:
  void KeepFirst(const RowView& view);

  const Selection& selection_;
  std::vector<std::unique_ptr<Accumulator>> accumulators_;
  uint64_t rows_ = 0;
  // The first row, with the cells that the selection uses.
  size_t first_bytes_ = 0;
  RowView first_;
  std::vector<std::string> partition_;
  std::vector<std::string> clustering_;
  std::optional<data::Row> static_row_;
  std::optional<data::Row> row_;
};

}  // namespace tholos::cql
