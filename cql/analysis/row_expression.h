// What a selector computes, as a tree: columns and constants at the leaves, functions and parts of
// values above.
//
// The value of an aggregate is not computed here: it stands in a slot, filled when its group of
// rows is complete. What stands beside it takes the columns of the group's first row.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cql/analysis/row_view.h"
#include "cql/functions/function.h"

namespace tholos::cql {

// This state belongs to one execution.
struct Evaluation {
  const RowView* view = nullptr;
  FunctionContext functions;
  std::vector<data::Value> operands;  // literals and markers of the selectors, by number
  std::vector<data::Value> slots;     // results of the aggregates, by number
};

// Immutable. Errors are request errors without a position.
class RowExpression {
 public:
  virtual ~RowExpression() = default;
  virtual absl::StatusOr<data::Value> Evaluate(Evaluation& evaluation) const = 0;
  // Its number, if it is just an operand.
  virtual std::optional<size_t> operand() const { return std::nullopt; }
};
using RowExpressionPtr = std::shared_ptr<const RowExpression>;

RowExpressionPtr MakeColumn(ColumnRef column);
RowExpressionPtr MakeOperand(size_t number);
RowExpressionPtr MakeSlot(size_t number);
RowExpressionPtr MakeCall(FunctionPtr function, std::vector<RowExpressionPtr> arguments);

// base['key'] of a map or set; null where there is none.
RowExpressionPtr MakeElement(RowExpressionPtr base, data::DataType type, RowExpressionPtr key);
// This makes base['from'..'to'] of a map or set, with both ends included; either may be missing. An
// empty slice of a multi-cell collection is null.
RowExpressionPtr MakeSlice(RowExpressionPtr base, data::DataType type, RowExpressionPtr from,
                           RowExpressionPtr to);
// base.field of a UDT.
RowExpressionPtr MakeField(RowExpressionPtr base, data::DataType type, size_t field);

// A collection, tuple or UDT of these parts (a map's keys and values in turns; a UDT's fields in
// their order, nullptr for those not given). An element that is null is an error.
RowExpressionPtr MakeLiteral(data::DataType type, std::vector<RowExpressionPtr> parts);

// writetime(c), maxwritetime(c), ttl(c), also of m['k'], m[a..b] and u.f.
enum class CellProperty : uint8_t { kWriteTime, kMaxWriteTime, kTtl };
struct CellSelector {
  CellProperty property = CellProperty::kWriteTime;
  ColumnRef column;
  // In a multi-cell column these pick one cell, by its key or field, or the cells of a slice of keys.
  RowExpressionPtr key;
  std::optional<size_t> field;
  bool is_slice = false;
  RowExpressionPtr from;
  RowExpressionPtr to;
  RowExpressionPtr part_of_frozen;  // If it is null in a row, so is the result.

  // A multi-cell column as a whole yields a value for each cell, or for each field of a UDT.
  bool is_list() const {
    return column.multi_cell && !key && !field && property != CellProperty::kMaxWriteTime;
  }
};
RowExpressionPtr MakeCellProperty(CellSelector selector);

}  // namespace tholos::cql
