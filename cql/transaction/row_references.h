// The references `row.column` of a transaction. Each becomes a hidden bind marker behind those of the client, so
// ordinary write plans and expressions can use it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cql/analysis/expression.h"

namespace tholos::cql {

// The values of a row that LET has read. Nothing: the row does not exist.
using LetRow = std::optional<std::vector<data::Value>>;

class RowReferences {
 public:
  void AddRow(std::string name, std::vector<ResultColumn> columns) {
    rows_.push_back({std::move(name), std::move(columns)});
  }

  // Each call adds a parameter to the context.
  absl::StatusOr<TypedOperand> Resolve(const Path& reference, AnalysisContext* context);
  // The operand is null exactly if the row does not exist.
  absl::StatusOr<TypedOperand> Resolve(const Identifier& row, AnalysisContext* context) {
    return Add(row, nullptr, context);
  }

  // `rows` are in the order of AddRow. kInvalid: the values have more than `bytes_max`.
  absl::Status AppendValues(const std::vector<LetRow>& rows, size_t bytes_max,
                            std::vector<BoundValue>* values) const;

 private:
  struct Row {
    std::string name;
    std::vector<ResultColumn> columns;
  };
  struct Use {
    size_t row = 0;
    std::optional<size_t> column;
  };
  absl::StatusOr<TypedOperand> Add(const Identifier& row, const Identifier* column,
                                   AnalysisContext* context);

  std::vector<Row> rows_;
  std::vector<Use> uses_;
};

}  // namespace tholos::cql
