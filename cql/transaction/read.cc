#include "cql/transaction/read.h"

#include <algorithm>

#include "base/status_macros.h"
#include "coordinator/transaction/transaction.h"
#include "data/pages.h"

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
  if (!where.has_partition_keys() || (is_let && where.has_partition_in()) ||
      where.has_token_bounds() || where.has_filters())
    return ErrorAt(select.position,
                   "a SELECT in a transaction must name one partition with =, or outside LET "
                   "several with IN, and cannot filter");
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

absl::StatusOr<std::vector<TransactionRead::Target>> TransactionRead::TakeTargets(
    Request& request) const {
  Target target;
  THOLOS_ASSIGN_OR_RETURN(std::vector<data::DecoratedKey> keys, where_.PartitionKeys(request));
  if (keys.empty() || keys.size() > coordinator::Transaction::kPartitionsMax)
    return base::InvalidRequest(base::StrCat("a SELECT in a transaction must name 1 to ",
                                             coordinator::Transaction::kPartitionsMax,
                                             " partitions"));
  if (where_.restricts_clustering()) {
    THOLOS_ASSIGN_OR_RETURN(target.slices, where_.ClusteringSlices(request));
  } else if (!static_only_) {
    target.slices.emplace_back();
  }
  if (limit_) {
    THOLOS_ASSIGN_OR_RETURN(const std::string value, limit_->TakeValue(request, "[limit]"));
    const int32_t limit = value.empty() ? 0 : data::DecodeInt(value);
    if (limit < 1 || (is_let_ && limit > 1))
      return base::InvalidRequest("LIMIT must be strictly positive, and 1 in LET");
    target.limit = limit;
  }
  std::vector<Target> targets(keys.size(), target);
  for (size_t i = 0; i < keys.size(); ++i) targets[i].key = std::move(keys[i]);
  return targets;
}

base::Task<absl::Status> TransactionRead::Narrow(uint32_t spare, Target* target,
                                                 Request& request) const {
  constexpr uint32_t kNarrowedRowsMax = 100'000;
  target->until.clear();
  if (std::max(target->limit, spare) > kNarrowedRowsMax || target->slices.empty() ||
      where_.fixes_all_clustering())
    co_return absl::OkStatus();
  coordinator::RequestOptions options = request.routing;
  options.consistency = coordinator::QuorumLevelOf(coordinator::IsSerial(options.consistency)
                                                       ? options.consistency
                                                       : request.serial_consistency);
  data::ReadCommand read{.table = table_->id,
                         .key = target->key,
                         .slices = target->slices,
                         .row_limit = target->limit + spare,
                         .now_seconds = request.wall_seconds()};
  for (data::Pages pages(request.services->coordinator, std::move(read), options); pages.more();) {
    THOLOS_CO_ASSIGN_OR_RETURN(const coordinator::ReadPage page, co_await pages.Next());
    for (const data::Partition& partition : page.partitions) {
      for (const data::Row& row : partition.rows) {
        if (--pages.command().row_limit > 0) continue;
        target->until = data::Behind(row.clustering);
        co_return absl::OkStatus();
      }
    }
  }
  co_return absl::OkStatus();
}

absl::StatusOr<RowsResult> TransactionRead::Select(const std::vector<Target>& targets,
                                                   const std::vector<data::Partition>& found,
                                                   size_t bytes_max, Request& request) const {
  THOLOS_ASSIGN_OR_RETURN(Evaluation evaluation, selection_.Bind(request));
  RowsResult result{.columns = std::make_shared<const std::vector<ResultColumn>>(columns())};
  for (const Target& target : targets) {
    if (result.row_count >= target.limit) break;
    THOLOS_RETURN_IF_ERROR(SelectFrom(target, found[target.partition], bytes_max,
                                      request.wall_seconds(), evaluation, &result));
    if (!target.until.empty() && result.row_count < target.limit &&
        !request.services->faults.Has("narrow_read_trusted"))
      return TooNarrow();
  }
  return result;
}

absl::Status TransactionRead::SelectFrom(const Target& target, const data::Partition& found,
                                         size_t bytes_max, int64_t now_seconds,
                                         Evaluation& evaluation, RowsResult* result) const {
  THOLOS_ASSIGN_OR_RETURN(const auto key, data::DecodePartitionKey(*table_, target.key.key));
  RowView view{.token = target.key.token,
               .partition = &key,
               .static_row = found.static_row ? &*found.static_row : nullptr,
               .now_seconds = now_seconds};
  evaluation.view = &view;
  const uint32_t rows_before = result->row_count;
  std::vector<std::string> clustering;
  for (const data::Slice& slice : target.SlicesToRead()) {
    auto row = std::ranges::lower_bound(found.rows, slice.lower, {}, &data::Row::clustering);
    for (; row != found.rows.end() && slice.Contains(row->clustering) &&
           result->row_count < target.limit;
         ++row) {
      if (!row->LiveAt(view.now_seconds)) continue;
      THOLOS_ASSIGN_OR_RETURN(clustering, data::DecodeClustering(*table_, row->clustering));
      view.row = &*row;
      view.clustering = &clustering;
      THOLOS_RETURN_IF_ERROR(AppendRowWithin(bytes_max, selection_, evaluation, result));
    }
  }

  if (result->row_count == rows_before && target.until.empty() && !where_.restricts_clustering() &&
      found.static_row && found.static_row->LiveAt(view.now_seconds))
    THOLOS_RETURN_IF_ERROR(AppendRowWithin(bytes_max, selection_, evaluation, result));
  return absl::OkStatus();
}

}  // namespace tholos::cql
