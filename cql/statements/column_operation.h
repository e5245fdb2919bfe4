// What INSERT, UPDATE and DELETE do to one static or regular column of a row.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cql/analysis/cell_needs.h"
#include "cql/analysis/operand.h"
#include "cql/ast.h"
#include "cql/functions/function.h"
#include "cql/plan.h"
#include "data/partition.h"
#include "data/row_parts.h"

namespace tholos::cql {

//   kind            of a column that is                    writes
//   kAssign         of one piece                           a cell
//                   multi-cell                             a complex deletion just older than the
//                                                          write, a cell for each element or field
//   kAppend         a multi-cell list, set or map          cells; the paths of a list's are new
//                                                          timeuuids
//   kPrepend        a multi-cell list                      cells with timeuuids that run backwards
//                                                          from 2010, the later the smaller
//   kRemove         a multi-cell list, set or map          tombstones of elements; a list is read
//   kSetElement     a multi-cell list or map               a cell; a list is read
//   kSetField       a multi-cell user type                 a cell
//   kAdd            a counter                              an increment (data/counter.h)
//   kSubtract       a counter                              one by less than nothing
//   kIncrease       a number or a text, in a statement     a cell with the sum; none where the
//                   with conditions                        column is null
//   kDelete         any                                    a tombstone or complex deletion
//   kDeleteElement  a multi-cell list, set or map          a tombstone; a list is read
//   kDeleteField    a multi-cell user type                 a tombstone
struct ColumnOperation {
  enum class Kind : uint8_t {
    kAssign,
    kAppend,
    kPrepend,
    kRemove,
    kSetElement,
    kSetField,
    kAdd,
    kSubtract,
    kIncrease,
    kDelete,
    kDeleteElement,
    kDeleteField,
  };
  Kind kind = Kind::kAssign;
  data::ColumnId column = 0;
  bool is_static = false;
  std::string name;
  data::DataType type;
  Operand key;                  // of an element
  size_t field = 0;             // of kSetField and kDeleteField
  Operand value;                // unless it deletes
  FunctionPtr sum;              // of kIncrease: the operator + or -
  bool in_transaction = false;  // There kIncrease fails on null.

  static ColumnOperation Assign(const data::ColumnSchema& column, Operand value);
  // kInvalid, in Cassandra's words, where the column's type does not take the operation, or the
  // column belongs to the primary key. `conditional`: the statement has conditions.
  static absl::StatusOr<ColumnOperation> Of(const Assignment& assignment,
                                            const data::TableSchema& table, bool conditional,
                                            AnalysisContext* context);
  static absl::StatusOr<ColumnOperation> Of(const DeleteTarget& target,
                                            const data::TableSchema& table,
                                            AnalysisContext* context);

  bool counts() const { return kind == Kind::kAdd || kind == Kind::kSubtract; }
  // A counter has a cell for each replica that counts.
  bool has_many_cells() const { return type.multi_cell() || type.id() == data::TypeId::kCounter; }
  // Whether it needs the column as it is.
  bool needs_read() const {
    return kind == Kind::kIncrease ||
           (type.id() == data::TypeId::kList &&
            (kind == Kind::kRemove || kind == Kind::kSetElement || kind == Kind::kDeleteElement));
  }
};

// When a write happens, and how long it lives.
struct WriteStamp {
  data::Timestamp timestamp = 0;
  int32_t ttl_seconds = 0;  // 0: for ever
  int64_t now_seconds = 0;
};

// Where operations add their cells.
struct RowUnderWay {
  Request& request;
  KeptBytes& kept;  // for what they compute
  const WriteStamp& stamp;
  // The row as it was read, or null if there was none. It is only for needs_read().
  const data::Row* before = nullptr;
  data::RowParts* parts = nullptr;
};

// An operation in one execution: its operands are taken once, and written to every row.
class BoundOperation {
 public:
  explicit BoundOperation(const ColumnOperation& operation) : operation_(&operation) {}

  // kInvalid: a value, or a number of elements, that is beyond its limit. A number that is near it
  // becomes a warning of the request. The operands are as of Operand::View.
  absl::Status Bind(Request& request, KeptBytes& kept);

  // Adds to the row, in no order. A list is found as it was read and as the operations before this one left it.
  absl::Status AddTo(const RowUnderWay& row) const;

  // Adds the cells that it may read or overwrite.
  void AddNeeds(CellNeeds* needs) const;

  // Bind and AddTo in one, for those of `operations` that are static, or for the others.
  static absl::Status BindAndAdd(const std::vector<ColumnOperation>& operations, bool is_static,
                                 const RowUnderWay& row);

  bool is_static() const { return operation_->is_static; }
  // Of its bound operands.
  size_t bytes() const { return key_.value.value_or("").size() + value_.value.value_or("").size(); }

 private:
  absl::Status AddIncrement(const RowUnderWay& row) const;
  absl::Status AddSum(const RowUnderWay& row) const;
  void AddElements(const RowUnderWay& row) const;
  void PrependElements(const RowUnderWay& row) const;
  void Remove(const RowUnderWay& row) const;
  // The live elements of a list.
  std::vector<data::CellView> ListNow(const RowUnderWay& row) const;
  absl::Status ChangeElement(const RowUnderWay& row) const;
  absl::StatusOr<std::string_view> ListPath(const RowUnderWay& row) const;

  const ColumnOperation* operation_;
  ArgumentView key_;
  ArgumentView value_;
};

}  // namespace tholos::cql
