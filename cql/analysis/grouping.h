// GROUP BY: which rows belong together.
//
// Groups follow the order of the primary key, so a group is complete when a row of another one
// comes: a partition, rows with equal first clustering columns, or (with floor()) with those whose
// last one falls into the same interval.
//
// With ALLOW FILTERING, any other list of columns groups *by value*. The rows of such a group can be
// anywhere, so it is complete only after the last row.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cql/analysis/restrictions.h"
#include "cql/analysis/selector_analysis.h"

namespace tholos::cql {

class Grouping {
 public:
  // `terms` are not empty. Columns that WHERE fixes to one value may be left out.
  static absl::StatusOr<Grouping> Analyze(const std::vector<Selector>& terms,
                                          const data::TableSchema& table, const Restrictions& where,
                                          bool distinct, AnalysisContext* context);
  static absl::StatusOr<Grouping> AnalyzeByValue(const std::vector<Selector>& terms,
                                                 const data::TableSchema& table,
                                                 AnalysisContext* context);

  bool is_by_partition() const { return clustering_columns_ == 0 && !function_ && !is_by_value(); }
  bool is_by_value() const { return !values_.empty(); }
  // How many of the first clustering columns decide the group.
  size_t clustering_prefix() const { return clustering_columns_ + (function_ ? 1 : 0); }
  // The terms of a grouping by value, and the columns that they read.
  const std::vector<AnalyzedSelector>& values() const { return values_; }
  const std::vector<ColumnRef>& value_columns() const { return value_columns_; }
  // For one execution.
  absl::StatusOr<Evaluation> Bind(Request& request) const;
  // Equal for two rows of a partition that belong together. kInvalid if the function fails.
  absl::StatusOr<std::string> KeyOf(Evaluation& evaluation) const;
  // For a grouping by value: the key of the row's group (data/scan/group_key.h).
  absl::Status ValueKeyOf(Evaluation& evaluation, std::string* key) const;

 private:
  size_t clustering_columns_ = 0;  // whose values are compared
  RowExpressionPtr function_;      // of the column behind them; may be none
  std::vector<Operand> operands_;
  std::vector<AnalyzedSelector> values_;
  std::vector<ColumnRef> value_columns_;
};

}  // namespace tholos::cql
