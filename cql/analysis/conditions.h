// IF: what a conditional statement asks of the row that it writes.
//
//   IF EXISTS, IF NOT EXISTS      a live row
//   IF v = 1                      a value; null is equal to null, and different from any value
//   IF v IN (1, null)             one of several
//   IF l < [1, 2]                 a collection element by element; one without elements is null,
//                                 unless it is frozen
//   IF l[0] = 1, m['k'] = 1       an element, null if there is none
//   IF u.f = 1                    a field
//   IF l CONTAINS 1, m CONTAINS KEY 'k'
//
// A row that does not exist has nothing but nulls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cql/analysis/cell_needs.h"
#include "cql/analysis/operand.h"
#include "cql/analysis/row_view.h"
#include "cql/ast.h"

namespace tholos::cql {

// A condition on a column in one execution. The plan outlives it.
class BoundCondition {
 public:
  bool Holds(const RowView& view) const;
  void AddNeeds(CellNeeds* needs) const;
  bool is_static() const { return column_->kind == data::ColumnKind::kStatic; }

 private:
  friend class ColumnCondition;
  bool HoldsOf(std::optional<std::string_view> value) const;

  const ColumnRef* column_ = nullptr;
  Operator op_ = Operator::kEqual;
  bool negated_ = false;
  const data::DataType* type_ = nullptr;  // of what is compared
  std::optional<std::string> element_;    // an index, encoded as an int, or a key
  std::optional<size_t> field_;
  std::vector<data::Value> values_;  // of IN any number, of the others one
};

class ColumnCondition {
 public:
  // kInvalid, in Cassandra's words, where the column does not take the condition.
  static absl::StatusOr<ColumnCondition> Analyze(const Relation& relation,
                                                 const data::TableSchema& table,
                                                 AnalysisContext* context);

  const ColumnRef& column() const { return column_; }
  bool is_static() const { return column_.kind == data::ColumnKind::kStatic; }
  // kInvalid: unset, or null where the operator cannot compare with it.
  absl::StatusOr<BoundCondition> Bind(Request& request) const;

 private:
  absl::Status SetPart(const Relation& relation, Receiver* receiver, AnalysisContext* context);
  absl::Status CheckOperator(const Relation& relation, Receiver* receiver) const;
  absl::Status AnalyzeValues(const Relation& relation, const Receiver& receiver,
                             AnalysisContext* context);
  absl::Status TakeValues(Request& request, std::vector<data::Value>* out) const;
  absl::Status TakeElement(Request& request, std::optional<std::string>* out) const;
  // As a multi-cell column has it: a collection without elements is none.
  absl::Status CheckValue(data::Value* value) const;

  ColumnRef column_;
  Operator op_ = Operator::kEqual;
  bool negated_ = false;
  data::DataType type_;  // of what is compared
  std::optional<Operand> element_;
  std::optional<size_t> field_;
  std::vector<Operand> values_;
  std::optional<Operand> list_;  // IN ?
};

// Those of one statement.
struct Conditions {
  enum class Kind : uint8_t { kNone, kExists, kNotExists, kColumns };

  static absl::StatusOr<Conditions> Analyze(bool if_exists, const std::vector<Relation>& relations,
                                            const data::TableSchema& table,
                                            AnalysisContext* context);

  bool empty() const { return kind == Kind::kNone; }
  // A condition on a column that each row has of its own.
  bool NamesRegular() const;

  Kind kind = Kind::kNone;
  std::vector<ColumnCondition> columns;  // of kColumns
};

}  // namespace tholos::cql
