#include "cql/transaction/read.h"

#include <algorithm>

#include "base/status_macros.h"

namespace tholos::cql {
namespace {

// A statement can select one value thousands of times, so the columns are measured before the row is built.
absl::Status AppendRowWithin(size_t bytes_max, const Selection& selection, Evaluation& evaluation,
                             RowsResult* result) {
  size_t bytes = 0;
  std::string collection;
  for (const ColumnRef& column : selection.columns())
    if (bytes <= bytes_max)
      bytes += column.ValueIn(*evaluation.view, &collection).value_or("").size();
  if (bytes <= bytes_max) THOLOS_RETURN_IF_ERROR(selection.AppendRow(evaluation, result));
  if (std::max(bytes, result->rows.size()) <= bytes_max) return absl::OkStatus();
  return base::InvalidRequest(
      base::StrCat("a SELECT in a transaction may return ", bytes_max, " bytes"));
}

}  // namespace

absl::StatusOr<TransactionRead> TransactionRead::Analyze(const SelectStatement& select, bool is_let,
                                                         AnalysisContext* context) {
  using data::ColumnKind;
  TransactionRead read;
  read.is_let_ = is_let;
  THOLOS_ASSIGN_OR_RETURN(read.table_, ResolveTable(select.table, *context));
  THOLOS_ASSIGN_OR_RETURN(read.selection_, Selection::Analyze(select, *read.table_, context));
  THOLOS_ASSIGN_OR_RETURN(read.where_, Restrictions::Analyze(read.table_, select.where, context));
  if (select.distinct || !select.group_by.empty() || !select.order_by.empty() ||
      select.per_partition_limit || select.timeout || read.selection_.has_aggregates())
    return ErrorAt(select.position,
                   "a transaction takes no aggregate, DISTINCT, GROUP BY, ORDER BY, PER PARTITION "
                   "LIMIT or USING TIMEOUT");
  const Restrictions& where = read.where_;
  if (!where.has_partition_keys() || where.has_partition_in() || where.has_token_bounds() ||
      where.has_filters())
    return ErrorAt(select.position,
                   "a SELECT in a transaction must name one partition with =, and cannot filter");
  if (select.limit) {
    THOLOS_ASSIGN_OR_RETURN(read.limit_, AnalyzeInteger(*select.limit, "[limit]",
                                                        data::TypeId::kInt, *read.table_, context));
  }
  if (!is_let || select.limit || where.fixes_one_clustering()) return read;
  read.static_only_ =
      !where.restricts_clustering() && !read.selection_.cell_columns().empty() &&
      read.selection_.FirstOutside(ColumnKind::kPartitionKey, ColumnKind::kStatic) == nullptr;
  if (!read.static_only_)
    return ErrorAt(select.position, "LET reads one row: give its whole primary key, or LIMIT 1");
  return read;
}

absl::StatusOr<TransactionRead::Target> TransactionRead::TakeTarget(Request& request) const {
  Target target;
  THOLOS_RETURN_IF_ERROR(where_.PartitionKey(request, &target.key));
  if (where_.restricts_clustering()) {
    THOLOS_ASSIGN_OR_RETURN(target.slices, where_.ClusteringSlices(request));
  } else if (!static_only_) {
    target.slices.emplace_back();
  }
  if (!limit_) return target;
  THOLOS_ASSIGN_OR_RETURN(const std::string value, limit_->TakeValue(request, "[limit]"));
  const int32_t limit = value.empty() ? 0 : data::DecodeInt(value);
  if (limit < 1 || (is_let_ && limit > 1))
    return base::InvalidRequest("LIMIT must be strictly positive, and 1 in LET");
  target.limit = limit;
  return target;
}

absl::StatusOr<RowsResult> TransactionRead::Select(const Target& target,
                                                   const data::Partition& found, size_t bytes_max,
                                                   Request& request) const {
  THOLOS_ASSIGN_OR_RETURN(Evaluation evaluation, selection_.Bind(request));
  THOLOS_ASSIGN_OR_RETURN(const auto key, data::DecodePartitionKey(*table_, target.key.key));
  RowView view{.token = target.key.token,
               .partition = &key,
               .static_row = found.static_row ? &*found.static_row : nullptr,
               .now_seconds = request.wall_seconds()};
  evaluation.view = &view;
  RowsResult result{.columns = std::make_shared<const std::vector<ResultColumn>>(columns())};
  std::vector<std::string> clustering;
  for (const data::Slice& slice : target.slices) {
    auto row = std::ranges::lower_bound(found.rows, slice.lower, {}, &data::Row::clustering);
    for (; row != found.rows.end() && slice.Contains(row->clustering) &&
           result.row_count < target.limit;
         ++row) {
      if (!row->LiveAt(view.now_seconds)) continue;
      THOLOS_ASSIGN_OR_RETURN(clustering, data::DecodeClustering(*table_, row->clustering));
      view.row = &*row;
      view.clustering = &clustering;
      THOLOS_RETURN_IF_ERROR(AppendRowWithin(bytes_max, selection_, evaluation, &result));
    }
  }
  if (result.row_count == 0 && !where_.restricts_clustering() && found.static_row &&
      found.static_row->LiveAt(view.now_seconds))
    THOLOS_RETURN_IF_ERROR(AppendRowWithin(bytes_max, selection_, evaluation, &result));

  return result;
}

}  // namespace tholos::cql
