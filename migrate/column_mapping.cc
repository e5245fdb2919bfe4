#include "migrate/column_mapping.h"

#include <span>

#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/compact.h"
#include "data/types/type_rules.h"

namespace tholos::migrate {
namespace {

using data::DataType;
using data::TypeId;

// Fields are stored by position. They may have been renamed since, but they never move.
bool KeepsFieldOrder(const data::UserType& target, const data::UserType& source) {
  for (size_t i = 0; i < source.field_names.size(); ++i)
    if (target.FindField(source.field_names[i]).value_or(i) != i) return false;
  return true;
}

// Whether values of `source` mean the same in `target`. If they are `sorted`, the order must agree too.
bool HoldsValuesOf(const DataType& target, const DataType& source, bool sorted) {
  if (target.id() != source.id()) {
    if (!source.is_simple() || source.id() == TypeId::kCounter) return false;
    return sorted ? target.id() == TypeId::kText && source.id() == TypeId::kAscii
                  : data::IsValueCompatible(target, source);
  }
  const std::vector<DataType>& inner = source.arguments();
  if (target.arguments().size() < inner.size() ||
      (source.id() == TypeId::kVector && target.dimension() != source.dimension()) ||
      (source.id() == TypeId::kUdt && !KeepsFieldOrder(target.user_type(), source.user_type())))
    return false;
  for (size_t i = 0; i < inner.size(); ++i) {
    // A vector's layout depends on the size of its elements.
    const bool exact = source.id() == TypeId::kSet || source.id() == TypeId::kVector ||
                       (source.id() == TypeId::kMap && i == 0);
    if (!HoldsValuesOf(target.arguments()[i], inner[i], sorted || exact)) return false;
  }
  return true;
}

absl::Status ColumnMismatch(const data::TableSchema& table, std::string_view column,
                            std::string_view in_file, std::string_view in_table) {
  return absl::FailedPreconditionError(base::StrCat("column ", column, " is ", in_file,
                                                    " in the file, but ", in_table, " in ",
                                                    table.QualifiedName()));
}

absl::Status CheckKeyColumns(const data::TableSchema& table, std::string_view what,
                             std::span<const data::ColumnSchema> columns,
                             const std::vector<MarshalType>& types) {
  if (columns.size() != types.size()) {
    return absl::FailedPreconditionError(base::StrCat("the ", what, " key has ", types.size(),
                                                      " columns in the file, but ", columns.size(),
                                                      " in ", table.QualifiedName()));
  }
  for (size_t i = 0; i < types.size(); ++i) {
    const data::ColumnSchema& column = columns[i];
    if (HoldsValuesOf(column.type, types[i].type, /*sorted=*/true) &&
        column.descending == types[i].descending)
      continue;
    return ColumnMismatch(table, column.name,
                          base::StrCat(types[i].type.name(), types[i].descending ? " DESC" : ""),
                          base::StrCat(column.type.name(), column.descending ? " DESC" : ""));
  }
  return absl::OkStatus();
}

absl::Status CheckValueColumn(const Version& version, const HeaderColumn& source, bool is_static,
                              const data::TableSchema& table) {
  const data::ColumnSchema* column = table.Find(source.name);
  const std::string in_file = base::StrCat(source.type.name(), is_static ? " static" : "");
  if (column == nullptr) return ColumnMismatch(table, source.name, in_file, "missing");
  if (column->is_key()) return ColumnMismatch(table, source.name, in_file, "part of the key");
  const bool may_be_frozen = version.may_omit_frozen() && source.type.id() == TypeId::kUdt;
  const bool target_static = column->kind == data::ColumnKind::kStatic;
  if (is_static == target_static && HoldsValuesOf(column->type, source.type, /*sorted=*/false) &&
      (column->type.multi_cell() == source.type.multi_cell() || may_be_frozen))
    return absl::OkStatus();
  const bool same_name = column->type.name() == source.type.name() && is_static == target_static;
  return ColumnMismatch(table, source.name, in_file,
                        same_name
                            ? "has other fields"
                            : base::StrCat(column->type.name(), target_static ? " static" : ""));
}

}  // namespace

absl::StatusOr<ColumnMapping> MapColumns(const Header& header, const ImportTarget& target) {
  const data::TableSchema& table = target.table;
  const std::span<const data::ColumnSchema> columns(table.columns);
  ColumnMapping mapping{.static_is_row = table.clustering_size() == 0 &&
                                         header.clustering.size() <= 1 &&
                                         (header.static_columns > 0 ||
                                          (data::IsCompact(table) && !header.clustering.empty()))};
  THOLOS_RETURN_IF_ERROR(CheckKeyColumns(
      table, "partition", columns.first(table.partition_key_size()), header.partition_key));
  if (!mapping.static_is_row) {
    THOLOS_RETURN_IF_ERROR(CheckKeyColumns(
        table, "clustering", columns.subspan(table.partition_key_size(), table.clustering_size()),
        header.clustering));
  }
  for (const HeaderColumn& source : header.columns) {
    MappedColumn& mapped = mapping.columns.emplace_back();
    const auto dropped = target.dropped.find(source.name);
    const bool was_dropped = dropped != target.dropped.end();
    const bool hidden = source.valueless || (mapping.static_is_row && !source.is_static);
    if (hidden || (was_dropped && table.Find(source.name) == nullptr)) continue;
    mapped.mismatch =
        CheckValueColumn(header.version, source, source.is_static && !mapping.static_is_row, table);
    // A column that was added again may have had another type before.
    if (!was_dropped && !mapped.mismatch.ok()) return mapped.mismatch;
    if (was_dropped) mapped.dropped_at = dropped->second;
    mapped.target = table.Find(source.name);
    if (mapped.mismatch.ok() && source.type.id() == TypeId::kUdt && !source.type.frozen())
      mapping.user_types =
          mapped.target->type.frozen() ? UserTypes::kFrozen : UserTypes::kMultiCell;
  }
  return mapping;
}

}  // namespace tholos::migrate
