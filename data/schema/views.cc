// The rules for a view's definition, and its text.
#include "data/schema/views.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_join.h"
#include "base/checksum.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/counter.h"
#include "data/schema/validate.h"

namespace tholos::data {
namespace {

template <typename... Pieces>
absl::Status InvalidView(const View& view, const Pieces&... pieces) {
  return base::InvalidRequest(base::StrCat("materialized view ", view.table->keyspace, ".",
                                           view.definition.name, ": ", pieces...));
}

absl::StatusOr<const ColumnSchema*> ColumnOfView(const View& view, const std::string& name) {
  const ColumnSchema* column = view.table->Find(name);
  if (column == nullptr)
    return InvalidView(view, "it needs a column ", name, " in table ", view.table->name);
  if (column->kind == ColumnKind::kStatic)
    return InvalidView(view, "it cannot include the static column ", name);
  return column;
}

bool HasOneEncoding(const DataType& type) {
  constexpr std::array kTypes = {TypeId::kAscii,     TypeId::kBigint,   TypeId::kBlob,
                                 TypeId::kDate,      TypeId::kInt,      TypeId::kText,
                                 TypeId::kTimestamp, TypeId::kTimeuuid, TypeId::kUuid};
  return std::ranges::count(kTypes, type.id()) > 0;
}

absl::Status ResolveViewKey(View* view, TableSchema* shown) {
  for (const ViewDefinition::KeyColumn& key : view->definition.key) {
    THOLOS_ASSIGN_OR_RETURN(const ColumnSchema* column, ColumnOfView(*view, key.name));
    if (!column->is_key() &&
        std::exchange(view->by_column, column->id).value_or(column->id) != column->id)
      return InvalidView(*view,
                         "its primary key can have only one column that is not in the table's");
    view->sources.push_back(column - view->table->columns.data());
    view->keeps_key_bytes &= key.in_partition_key || column->kind != ColumnKind::kPartitionKey ||
                             HasOneEncoding(column->type);
    shown->columns.push_back(
        {.name = key.name,
         .type = column->type,
         .kind = key.in_partition_key ? ColumnKind::kPartitionKey : ColumnKind::kClustering,
         .descending = key.descending});
  }
  for (const ColumnSchema& column : view->table->columns) {
    if (column.is_key() &&
        std::ranges::count(shown->columns, column.name, &ColumnSchema::name) == 0)
      return InvalidView(*view, "its primary key lacks the table's key column ", column.name);
  }
  return absl::OkStatus();
}

absl::Status CheckViewCondition(const View& view, const ViewCondition& condition) {
  for (size_t i = 0; i < condition.columns.size(); ++i) {
    THOLOS_ASSIGN_OR_RETURN(const ColumnSchema* column, ColumnOfView(view, condition.columns[i]));
    if (condition.outcomes != 0 && !column->is_key() && view.by_column != column->id)
      return InvalidView(view, "column ", column->name,
                         " is not in its primary key, and can only be restricted with IS NOT NULL");
    for (const auto& values : condition.alternatives) {
      if (!column->type.Validate(values[i]).ok())
        return InvalidView(view, "its filter does not fit the type of column ", column->name);
    }
  }
  return absl::OkStatus();
}

std::string AsTuple(const std::vector<std::string>& parts) {
  return parts.size() == 1 ? parts[0] : base::StrCat("(", absl::StrJoin(parts, ", "), ")");
}

std::string ConditionText(const TableSchema& table, const ViewCondition& condition) {
  constexpr std::array kOperators = {"", " < ", " = ", " <= ", " > ", " != ", " >= "};
  std::vector<std::string> names = condition.columns;
  for (std::string& name : names) name = QuoteName(name);
  if (condition.outcomes == 0) return AsTuple(names) + " IS NOT NULL";
  std::vector<std::string> alternatives;
  for (std::vector<std::string> values : condition.alternatives) {
    for (size_t i = 0; i < values.size(); ++i)
      values[i] = table.Find(condition.columns[i])->type.ToCqlLiteral(values[i]);
    alternatives.push_back(AsTuple(values));
  }
  return AsTuple(names) + (alternatives.size() == 1 ? kOperators[condition.outcomes] : " IN ") +
         AsTuple(alternatives);
}

}  // namespace

std::string EntriesName(std::string_view view) {
  std::string name = base::StrCat(kEntriesPrefix, view);
  if (name.size() <= kTableNameBytesMax) return name;
  const std::string hash = std::to_string(base::Checksum64(view));
  return name.substr(0, kTableNameBytesMax - hash.size()) + hash;
}

absl::StatusOr<View> ResolveView(ViewDefinition definition,
                                 std::shared_ptr<const TableSchema> table) {
  View view{.definition = std::move(definition), .table = std::move(table)};
  if (IsCounterTable(*view.table)) return InvalidView(view, "a counter table cannot have views");
  TableSchema shown = view.definition.settings;
  shown.keyspace = view.table->keyspace;
  shown.name = view.definition.name;
  shown.id = view.table->id;
  shown.options.extensions[kViewMarker] = "0x";
  shown.next_column_id = view.table->next_column_id;
  THOLOS_RETURN_IF_ERROR(ResolveViewKey(&view, &shown));
  for (const ViewCondition& condition : view.definition.where)
    THOLOS_RETURN_IF_ERROR(CheckViewCondition(view, condition));
  const std::vector<std::string>& selected = view.definition.selected;
  for (const std::string& name : selected)
    THOLOS_RETURN_IF_ERROR(ColumnOfView(view, name).status());
  for (const ColumnSchema& column : view.table->columns) {
    if (column.kind == ColumnKind::kRegular && view.by_column != column.id &&
        (selected.empty() || std::ranges::count(selected, column.name) > 0))
      shown.columns.push_back(column);
  }
  THOLOS_RETURN_IF_ERROR(ValidateTable(shown));
  view.shown = std::make_shared<const TableSchema>(std::move(shown));
  return view;
}

void RenameViewColumn(const std::string& from, const std::string& to, TableSchema* table) {
  std::vector<ViewDefinition> views = ViewDefinitionsOf(*table);
  for (ViewDefinition& view : views) {
    for (ViewDefinition::KeyColumn& column : view.key)
      if (column.name == from) column.name = to;
    std::ranges::replace(view.selected, from, to);
    for (ViewCondition& condition : view.where) std::ranges::replace(condition.columns, from, to);
  }
  SetViewDefinitions(views, table);
}

std::string WhereClauseOf(const View& view) {
  return absl::StrJoin(view.definition.where, " AND ",
                       [&view](std::string* out, const ViewCondition& each) {
                         *out += ConditionText(*view.table, each);
                       });
}

}  // namespace tholos::data
