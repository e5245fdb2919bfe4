// Defines and enforces the constraints of columns (data/schema/constraints.h).
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "cql/ast.h"
#include "data/partition.h"
#include "data/schema/constraints.h"

namespace tholos::cql {

// Replaces the constraints of a column. Rows that exist are not checked.
absl::Status DefineConstraints(const ColumnDefinition& definition, uint32_t format_level,
                               data::TableSchema* table);

// It checks the update that a statement has made, so every form of writing passes through it. Null violates only NOT NULL.
// The table outlives it.
class ConstraintChecker {
 public:
  // Any write may create its row, so it must have all NOT NULL columns, unless `row_exists`.
  ConstraintChecker(const data::TableSchema& table, bool row_exists)
      : table_(table), row_exists_(row_exists), constraints_(data::ConstraintsOf(table)) {}

  absl::Status Check(const data::DecoratedKey& key, const data::Partition& update) const {
    return constraints_.empty() ? absl::OkStatus() : CheckAll(key, update);
  }

 private:
  absl::Status CheckAll(const data::DecoratedKey& key, const data::Partition& update) const;
  absl::Status CheckKey(data::ColumnKind kind, std::string_view encoded) const;
  absl::Status CheckCells(data::ColumnKind kind, const data::Row& row, bool writes) const;

  const data::TableSchema& table_;
  const bool row_exists_;
  const std::vector<data::Constraint> constraints_;
};

}  // namespace tholos::cql
