// Defines and enforces the constraints of columns (data/schema/constraints.h).
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "cql/ast.h"
#include "data/partition.h"
#include "data/schema/constraints.h"

namespace tholos::cql {

// Replaces the constraints of a column. Rows that exist are not checked.
absl::Status DefineConstraints(const ColumnDefinition& definition, data::TableSchema* table);

// It checks the update that a statement has made, so every form of writing passes through it. Null violates only NOT NULL.
// The table outlives it.
class ConstraintChecker {
 public:
  // What a conditional write or a transaction has read of its partition, including the rows that it writes.
  struct Existing {
    const data::Partition& found;
    int64_t now_seconds = 0;
  };

  explicit ConstraintChecker(const data::TableSchema& table)
      : table_(table), constraints_(data::ConstraintsOf(table)) {}

  bool empty() const { return constraints_.empty(); }
  bool has_required_columns() const;
  // A write must set all NOT NULL columns of a row, unless `existing` has that row.
  absl::Status Check(const data::DecoratedKey& key, const data::Partition& update,
                     const Existing* existing = nullptr) const {
    return constraints_.empty() ? absl::OkStatus() : CheckAll(key, update, existing);
  }

 private:
  absl::Status CheckAll(const data::DecoratedKey& key, const data::Partition& update,
                        const Existing* existing) const;
  absl::Status CheckKey(data::ColumnKind kind, std::string_view encoded) const;
  absl::Status CheckCells(data::ColumnKind kind, const data::Row& row, bool may_create,
                          bool has_read) const;

  const data::TableSchema& table_;
  const std::vector<data::Constraint> constraints_;
};

}  // namespace tholos::cql
