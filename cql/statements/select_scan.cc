// SELECT with filters and aggregates that the replicas compute (docs/internals/scans.md).
#include <algorithm>
#include <set>
#include <utility>

#include "base/status_macros.h"
#include "coordinator/read/scan_request.h"
#include "cql/functions/numbers.h"
#include "cql/functions/registry.h"
#include "cql/statements/select_plan.h"
#include "cql/system_tables.h"
#include "data/scan/group_key.h"

namespace tholos::cql {
namespace {

using ScanKind = data::ScanAggregate::Kind;

std::optional<data::ScanColumn> ScanColumnOf(const ColumnRef& column) {
  if (column.kind != data::ColumnKind::kRegular || column.multi_cell) return std::nullopt;
  return data::ScanColumn{column.index, column.column->type};
}

std::optional<data::ScanAggregate> ScanAggregateOf(const AggregateCall& call) {
  const std::string& name = call.function->name;
  if (name == kCountRows) return data::ScanAggregate();
  const auto column = call.column.has_value() ? ScanColumnOf(*call.column) : std::nullopt;
  if (!column.has_value()) return std::nullopt;
  data::ScanAggregate aggregate{ScanKind::kCount, *column};
  if (name == "sum" || name == "avg") {
    if (call.function->result.id() != column->type.id()) return std::nullopt;
    aggregate.kind = ScanKind::kSum;
  } else if (name == "min" || name == "max") {
    aggregate.kind = name == "min" ? ScanKind::kMin : ScanKind::kMax;
  } else if (name != "count") {
    return std::nullopt;
  }
  return aggregate.IsSupported() ? std::optional(aggregate) : std::nullopt;
}

std::optional<data::ScanFilter> ScanFilterOf(const BoundFilter& bound) {
  using enum Operator;
  static constexpr Operator kComparisons[] = {kEqual,       kIn,      kNotEqual,      kLess,
                                              kLessOrEqual, kGreater, kGreaterOrEqual};
  const bool plain = bound.columns.size() == 1 && !bound.element && !bound.like && !bound.as_ipv6 &&
                     bound.analysis.changes_nothing() &&
                     (bound.op != kNotEqual || bound.alternatives.size() == 1) &&
                     std::ranges::count(kComparisons, bound.op) != 0;
  const auto column = plain ? ScanColumnOf(bound.columns[0]) : std::nullopt;
  if (!column.has_value() || bound.alternatives.size() > data::kScanTermsMax) return std::nullopt;
  data::ScanFilter filter{.column = *column, .accepted = 0};
  if (IsInOrder(bound.op, -1)) filter.accepted |= data::ScanFilter::kLess;
  if (IsInOrder(bound.op, 0)) filter.accepted |= data::ScanFilter::kEqual;
  if (IsInOrder(bound.op, 1)) filter.accepted |= data::ScanFilter::kGreater;
  for (const auto& alternative : bound.alternatives) filter.values.push_back(alternative[0]);
  return filter;
}

// The same value that the function's accumulator gives (functions/aggregates.h).
absl::StatusOr<data::Value> ValueOfPartial(const Function& function,
                                           const data::PartialAggregate& partial) {
  if (function.name == "min" || function.name == "max") return partial.extreme;
  if (function.name != "sum" && function.name != "avg") return data::EncodeBigint(partial.count);
  const bool divides = function.name == "avg" && partial.count > 0;
  const data::TypeId type = function.result.id();
  if (type != data::TypeId::kFloat && type != data::TypeId::kDouble) {
    const __int128 integer = divides ? partial.integer_sum / partial.count : partial.integer_sum;
    return EncodeSum(type, integer);
  }
  const double sum = divides ? partial.float_sum.Average(partial.count) : partial.float_sum.Sum();
  return type == data::TypeId::kFloat ? data::EncodeFloat(static_cast<float>(sum))
                                      : data::EncodeDouble(sum);
}

// Replicas return a group's values only as its key, which does not keep the form of equal numbers.
bool SetScanGroupBy(const Grouping& grouping, data::ScanCommand* command) {
  using enum data::TypeId;
  for (const AnalyzedSelector& term : grouping.values()) {
    const auto column = term.column.has_value() ? ScanColumnOf(*term.column) : std::nullopt;
    const data::TypeId type = term.type.id();
    if (!column || !term.type.is_simple() || type == kCounter || type == kDecimal ||
        type == kVarint)
      return false;
    // A repeated column changes neither the groups nor their order, but it would change their keys.
    if (std::ranges::count(command->group_by, column->id, &data::ScanColumn::id) != 0) return false;
    command->group_by.push_back(*column);
  }
  return command->group_by.size() <= data::kScanTermsMax;
}

// Any other use of a column would need the group's first row.
bool UsesOnlyAggregatesAndGroupKey(const Selection& selection, const data::ScanCommand& command) {
  size_t allowed = 0;
  for (const AggregateCall& call : selection.aggregates()) allowed += call.column ? 1 : 0;
  for (const data::ScanColumn& column : command.group_by)
    allowed += selection.TimesSelected(data::ColumnKind::kRegular, column.id);
  if (command.output == data::ScanOutput::kByPartition) {
    allowed += static_cast<size_t>(
        std::ranges::count(selection.columns(), data::ColumnKind::kPartitionKey, &ColumnRef::kind));
  }
  return selection.columns().size() == allowed;
}

// A command without filters and aggregates, if the statement reads whole partitions of a token range.
std::optional<data::ScanCommand> RangeScanOf(const SelectPlan::Spec& spec,
                                             const RowReaderOptions& options,
                                             const Request& request) {
  if (options.by_key || options.index || spec.viewed || spec.where.restricts_clustering() ||
      HasOwnReader(*spec.table)) {
    return std::nullopt;
  }
  data::ScanCommand command{
      .table = spec.table->id, .range = options.range, .now_seconds = request.wall_seconds()};
  command.rows_max = std::min(command.rows_max, request.services->limits.filtered_rows_max);
  return command;
}

absl::Status AppendScanRow(const Selection& selection, const data::ScanGroup& group,
                           const RowView& view, Evaluation& evaluation, RowsResult* out) {
  evaluation.slots.clear();
  for (size_t i = 0; i < group.aggregates.size(); ++i) {
    THOLOS_ASSIGN_OR_RETURN(
        evaluation.slots.emplace_back(),
        ValueOfPartial(*selection.aggregates()[i].function, group.aggregates[i]));
  }
  evaluation.view = &view;
  absl::Status appended = selection.AppendRow(evaluation, out);
  evaluation.view = nullptr;
  return appended;
}

}  // namespace

bool SelectPlan::PlanScan(Reading& reading, data::ScanCommand* command) const {
  const RowReaderOptions& options = reading.reader.options();
  const std::vector<AggregateCall>& calls = spec_.selection.aggregates();
  std::optional<data::ScanCommand> scan = RangeScanOf(spec_, options, reading.request);
  if (!scan || options.per_partition_limit || spec_.distinct ||
      std::max(calls.size(), options.filters.size()) > data::kScanTermsMax) {
    return false;
  }
  *command = *std::move(scan);
  if (spec_.grouping) {
    command->output =
        groups_by_value() ? data::ScanOutput::kByValue : data::ScanOutput::kByPartition;
    const bool supported = groups_by_value() ? SetScanGroupBy(*spec_.grouping, command)
                                             : spec_.grouping->is_by_partition();
    if (!supported) return false;
  }
  for (const BoundFilter& bound : options.filters) {
    std::optional<data::ScanFilter> filter = ScanFilterOf(bound);
    if (!filter.has_value()) return false;
    command->filters.push_back(*std::move(filter));
  }
  for (const AggregateCall& call : calls) {
    std::optional<data::ScanAggregate> aggregate = ScanAggregateOf(call);
    if (!aggregate.has_value()) return false;
    command->aggregates.push_back(*std::move(aggregate));
  }
  return UsesOnlyAggregatesAndGroupKey(spec_.selection, *command);
}

void SelectPlan::PlanFilteredRead(Reading& reading) const {
  RowReaderOptions& options = reading.reader.options();
  if (options.filters.empty()) return;
  std::optional<data::ScanCommand> command = RangeScanOf(spec_, options, reading.request);
  if (!command.has_value()) return;
  const std::vector<data::ColumnId>& selected = spec_.selection.cell_columns();
  std::set<data::ColumnId> projection(selected.begin(), selected.end());
  const auto project = [&projection](const std::vector<ColumnRef>& columns) {
    for (const ColumnRef& column : columns) {
      if (!column.column->is_key()) projection.insert(column.index);
    }
  };
  if (spec_.grouping) project(spec_.grouping->value_columns());
  for (const BoundFilter& bound : options.filters) {
    project(bound.columns);
    std::optional<data::ScanFilter> filter = ScanFilterOf(bound);
    if (filter.has_value() && command->filters.size() < data::kScanTermsMax)
      command->filters.push_back(*std::move(filter));
  }
  if (command->filters.empty()) return;
  command->output = data::ScanOutput::kRows;
  command->projection.assign(projection.begin(), projection.end());
  options.at_replicas.emplace(*std::move(command));
}

absl::Status SelectPlan::AppendValueGroup(Reading& reading, const data::ScanCommand& command,
                                          const data::ScanGroup& group) const {
  data::Row row;
  std::string_view key = group.key.key;
  for (const data::ScanColumn& column : command.group_by) {
    THOLOS_ASSIGN_OR_RETURN(data::Value value, data::TakeGroupKeyPart(column.type, &key));
    if (value) row.cells.push_back(data::Cell::Value(column.id, 0, *std::move(value)));
  }
  std::ranges::sort(row.cells, {}, &data::Cell::column);
  return AppendScanRow(spec_.selection, group, {.row = &row, .now_seconds = command.now_seconds},
                       reading.evaluation, reading.answer.next());
}

absl::Status SelectPlan::AppendScanGroup(Reading& reading, const data::ScanGroup& group) const {
  std::vector<std::string> key;
  RowView view{.token = group.key.token, .now_seconds = reading.request.wall_seconds()};
  if (spec_.grouping) {
    THOLOS_ASSIGN_OR_RETURN(key, data::DecodePartitionKey(*spec_.table, group.key.key));
    view.partition = &key;
  }
  THOLOS_RETURN_IF_ERROR(
      AppendScanRow(spec_.selection, group, view, reading.evaluation, reading.answer.next()));
  PagingState& state = reading.reader.state();
  state.after = data::Position{group.key, std::nullopt};
  state.partition_rows = 0;
  if (state.remaining) --*state.remaining;
  return absl::OkStatus();
}

base::Task<absl::Status> SelectPlan::ScanGroups(ReadingPtr reading,
                                                data::ScanCommand command) const {
  Answer& answer = reading->answer;
  PagingState& state = reading->reader.state();
  coordinator::ScanRequest scan{.command = std::move(command),
                                .paged = spec_.grouping && !answer.is_whole()};
  const auto limit_reached = [&state] { return state.remaining == uint64_t{0}; };
  for (bool more = true, stopped = false; more && !limit_reached();) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool reads_on, answer.MayReadOn());
    if (stopped || !reads_on || (answer.rows() > 0 && !answer.InTime())) {
      SetPagingState(*reading);
      break;
    }
    // One group beyond the page shows whether another page follows.
    const uint64_t wanted = uint64_t{answer.RowsWanted()} + 1;
    scan.command.groups_max = std::min(wanted, state.remaining.value_or(wanted));
    scan.after = state.after;
    coordinator::ScanPage page;
    THOLOS_CO_ASSIGN_OR_RETURN(const bool scanned,
                               co_await reading->request.services->coordinator.Scan(
                                   scan, reading->request.routing, &page));
    if (!scanned) co_return co_await ReadGroups(std::move(reading));
    reading->reader.AddTombstones(page.tombstones);
    if (!spec_.grouping && page.groups.empty())
      page.groups.emplace_back().aggregates.resize(scan.command.aggregates.size());
    for (const data::ScanGroup& group : page.groups) {
      if (answer.IsFull() && !limit_reached()) {
        THOLOS_CO_ASSIGN_OR_RETURN(const bool grows, co_await answer.MayGrow());
        stopped = !grows;
      }
      if (stopped || limit_reached()) break;
      THOLOS_CO_RETURN_IF_ERROR(AppendScanGroup(*reading, group));
      if (answer.rows() % RowReader::kRowsBetweenChecks == 0) co_await base::YieldIfDue();
    }
    more = stopped || page.next.has_value();
    if (!stopped) state.after = std::move(page.next);
  }
  Report(*reading);
  co_return absl::OkStatus();
}

}  // namespace tholos::cql
