#include "cql/analysis/selection.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/status_macros.h"
#include "cql/json/json_codec.h"
#include "cql/rows.h"

namespace tholos::cql {
namespace {

using data::ColumnKind;
using data::DataType;

// A statement can select one large value thousands of times. Every row that can be read fits the first, and no protocol carries more than the second.
constexpr size_t kResultRowBytesMin = 64 << 20;
constexpr size_t kResultRowBytesMax = 256 << 20;

absl::Status ResultRowTooLarge(size_t limit) {
  return base::InvalidRequest(
      base::StrCat("a row of the result has more than ", limit >> 20, " MiB: select fewer values"));
}

absl::Status Failed(const absl::Status& status) {
  if (base::GetRequestError(status).has_value()) return status;  // of a call
  return base::InvalidRequest(base::ToStd(status.message()));
}

}  // namespace

absl::StatusOr<Selection> Selection::Analyze(const SelectStatement& statement,
                                             const data::TableSchema& table,
                                             AnalysisContext* context) {
  Selection selection;
  selection.row_bytes_max_ =
      std::clamp(context->request_memory_max / 4, kResultRowBytesMin, kResultRowBytesMax);
  selection.keyspace_ = table.keyspace;
  selection.table_ = table.name;
  selection.json_ = statement.json;
  SelectorAnalysis analysis(table, context);
  const auto add = [&selection](AnalyzedSelector selector, std::string name) {
    std::string json_name = base::StrCat(QuoteJson(JsonName(name)), ": ");
    selection.items_.push_back({std::move(selector), std::move(name), std::move(json_name)});
  };
  if (statement.items.empty()) {
    // In the order of kinds: key, static and regular columns.
    for (const ColumnKind kind : {ColumnKind::kPartitionKey, ColumnKind::kClustering,
                                  ColumnKind::kStatic, ColumnKind::kRegular}) {
      for (const data::ColumnSchema& column : table.columns) {
        if (column.kind == kind) add(analysis.Column(column), column.name);
      }
    }
  }
  context->CountSelect(selection.items_.size() + statement.items.size());
  if (statement.items.size() > context->limits.selectors_max) {
    return base::InvalidRequest(base::StrCat("SELECT has ", statement.items.size(),
                                             " selectors, the limit is ",
                                             context->limits.selectors_max));
  }
  for (const SelectItem& item : statement.items) {
    THOLOS_ASSIGN_OR_RETURN(AnalyzedSelector selector, analysis.Analyze(item.selector));
    std::string name = item.alias ? item.alias->name : selector.name;
    add(std::move(selector), std::move(name));
  }
  selection.operands_ = analysis.TakeOperands();
  selection.aggregates_ = analysis.TakeAggregates();
  selection.columns_ = analysis.columns();
  selection.element_uses_ = analysis.TakeElementUses();
  std::map<data::ColumnId, size_t> whole_uses;
  for (const ColumnRef& column : selection.columns_) {
    if (!column.column->is_key()) ++whole_uses[column.index];
  }
  for (const ElementUse& use : selection.element_uses_) --whole_uses[use.column.index];
  for (const auto& [id, uses] : whole_uses) {
    selection.cell_columns_.push_back(id);
    if (uses > 0) selection.whole_columns_.push_back(id);
  }
  return selection;
}

std::vector<ResultColumn> Selection::ResultColumns() const {
  if (json_) return {{keyspace_, table_, "[json]", DataType(data::TypeId::kText)}};
  std::vector<ResultColumn> columns;
  for (const Item& item : items_) {
    columns.push_back({keyspace_, table_, item.name, item.selector.type});
  }
  return columns;
}

const ColumnRef* Selection::FirstOutside(ColumnKind a, ColumnKind b) const {
  const auto found = std::find_if(columns_.begin(), columns_.end(), [&](const ColumnRef& column) {
    return column.kind != a && column.kind != b;
  });
  return found == columns_.end() ? nullptr : &*found;
}

bool Selection::Uses(ColumnKind kind, uint32_t index) const {
  return std::ranges::any_of(columns_, [&](const ColumnRef& column) {
    return column.kind == kind && column.index == index;
  });
}

size_t Selection::TimesSelected(ColumnKind kind, uint32_t index) const {
  return static_cast<size_t>(std::ranges::count_if(items_, [&](const Item& item) {
    const std::optional<ColumnRef>& column = item.selector.column;
    return column && column->kind == kind && column->index == index;
  }));
}

std::vector<ColumnRef> Selection::PlainColumns() const {
  std::vector<ColumnRef> columns;
  for (const Item& item : items_) {
    if (json_ || !item.selector.column) return {};
    columns.push_back(*item.selector.column);
  }
  return columns;
}

absl::StatusOr<Evaluation> Selection::Bind(Request& request) const {
  Evaluation evaluation{
      .functions = {request.wall_micros, request.services->uuids, request.services->time_uuids}};
  evaluation.operands.reserve(operands_.size());
  for (const Operand& operand : operands_) {
    THOLOS_ASSIGN_OR_RETURN(Argument argument, operand.Take(request));
    if (argument.unset) return base::InvalidRequest("Invalid unset value in the selection");
    evaluation.operands.push_back(std::move(argument.value));
  }
  return evaluation;
}

void Selection::AddNeeds(const Evaluation& evaluation, CellNeeds* needs) const {
  const auto key = [&evaluation](std::optional<size_t> operand) -> std::optional<std::string_view> {
    if (!operand.has_value()) return std::nullopt;
    return evaluation.operands[*operand];
  };
  for (const data::ColumnId id : whole_columns_) needs->AddColumn(id);
  for (const ElementUse& use : element_uses_)
    needs->AddElements(use.column.index, use.column.column->type, key(use.from), key(use.to));
}

absl::Status Selection::AppendRow(Evaluation& evaluation, RowsResult* out) const {
  if (json_) return AppendJson(evaluation, out);
  std::string scratch;
  const size_t start = out->rows.size();
  // A row that is going to be refused is not built first.
  constexpr size_t kManyItems = 256;
  if (items_.size() > kManyItems) {
    size_t bytes = 0;
    for (const Item& item : items_) {
      if (bytes > row_bytes_max_) return ResultRowTooLarge(row_bytes_max_);
      if (item.selector.column)
        bytes += item.selector.column->ValueIn(*evaluation.view, &scratch).value_or("").size();
    }
  }
  for (const Item& item : items_) {
    if (out->rows.size() - start > row_bytes_max_) return ResultRowTooLarge(row_bytes_max_);
    if (item.selector.column) {
      const std::optional<std::string_view> value =
          item.selector.column->ValueIn(*evaluation.view, &scratch);
      value ? AppendValue(*value, &out->rows) : AppendNull(&out->rows);
      continue;
    }
    const absl::StatusOr<data::Value> value = item.selector.expression->Evaluate(evaluation);
    if (!value.ok()) return Failed(value.status());
    AppendValue(*value, &out->rows);
  }
  ++out->row_count;
  return absl::OkStatus();
}

absl::Status Selection::AppendJson(Evaluation& evaluation, RowsResult* out) const {
  std::string json = "{";
  for (const Item& item : items_) {
    if (json.size() > row_bytes_max_) return ResultRowTooLarge(row_bytes_max_);
    const absl::StatusOr<data::Value> value = item.selector.expression->Evaluate(evaluation);
    if (!value.ok()) return Failed(value.status());
    base::StrAppend(&json, json.size() == 1 ? "" : ", ", item.json_name,
                    ToJson(item.selector.type, *value));
  }
  json.push_back('}');
  AppendValue(std::string_view(json), &out->rows);
  ++out->row_count;
  return absl::OkStatus();
}

// ---- groups ----

Group::Group(const Selection& selection) : selection_(selection) { Reset(); }

void Group::Reset() {
  rows_ = 0;
  first_bytes_ = 0;
  first_ = RowView();
  accumulators_.clear();
  for (const AggregateCall& call : selection_.aggregates()) {
    accumulators_.push_back(call.function->accumulate());
  }
}

void Group::KeepFirst(const RowView& view) {
  first_ = view;
  const auto keep_key = [this](auto* copy, const std::vector<std::string>*& values) {
    if (values == nullptr) return;
    *copy = *values;
    values = copy;
    for (const std::string& value : *copy) first_bytes_ += sizeof(value) + value.size();
  };
  const auto keep_row = [this](std::optional<data::Row>* copy, const data::Row*& row) {
    if (row == nullptr) return;
    std::vector<data::Cell>& cells = copy->emplace().cells;
    for (const data::Cell& cell : row->cells) {
      if (std::ranges::binary_search(selection_.cell_columns(), cell.column)) cells.push_back(cell);
    }
    row = &**copy;
    first_bytes_ += data::ApproximateBytes(*row) - sizeof(data::Row);
  };
  keep_key(&partition_, first_.partition);
  keep_key(&clustering_, first_.clustering);
  keep_row(&static_row_, first_.static_row);
  keep_row(&row_, first_.row);
}

size_t Group::bytes() const {
  // The largest accumulator, with the pointer to it.
  constexpr size_t kAccumulatorBytes = 96;
  size_t bytes = sizeof(Group) + first_bytes_;
  for (const auto& each : accumulators_) bytes += kAccumulatorBytes + each->HeapBytes();
  return bytes;
}

absl::Status Group::Add(Evaluation& evaluation) {
  if (rows_++ == 0) KeepFirst(*evaluation.view);
  std::vector<data::Value> arguments;
  for (size_t i = 0; i < accumulators_.size(); ++i) {
    arguments.clear();
    for (const RowExpressionPtr& argument : selection_.aggregates()[i].arguments) {
      absl::StatusOr<data::Value> value = argument->Evaluate(evaluation);
      if (!value.ok()) return Failed(value.status());
      arguments.push_back(*std::move(value));
    }
    const absl::Status added = accumulators_[i]->Add(arguments);
    if (!added.ok()) return Failed(added);
  }
  return absl::OkStatus();
}

absl::Status Group::Finish(Evaluation& evaluation, RowsResult* out) {
  evaluation.slots.clear();
  for (const std::unique_ptr<Accumulator>& accumulator : accumulators_) {
    absl::StatusOr<data::Value> value = accumulator->Finish();
    if (!value.ok()) return Failed(value.status());
    evaluation.slots.push_back(*std::move(value));
  }
  evaluation.view = &first_;
  const absl::Status appended = selection_.AppendRow(evaluation, out);
  evaluation.view = nullptr;
  Reset();
  return appended;
}

}  // namespace tholos::cql
