#include "cql/statements/constraints.h"

#include "base/status_macros.h"
#include "cql/analysis/context.h"
#include "cql/analysis/literal.h"
#include "cql/json/json.h"
#include "data/key.h"
#include "data/schema/validate.h"

namespace tholos::cql {
namespace {

using ConstraintKind = data::Constraint::Kind;

bool TakesConstraint(const data::DataType& type, ConstraintKind kind) {
  using enum data::TypeId;
  const bool is_text = type.id() == kText || type.id() == kAscii;
  if (type.multi_cell() || type.id() == kCounter) return false;
  if (kind == ConstraintKind::kNotNull) return true;
  if (kind == ConstraintKind::kValue) return type.is_simple() && type.id() != kDuration;
  return is_text || (kind != ConstraintKind::kJson && type.id() == kBlob);
}

bool Satisfies(const data::Constraint& constraint, const data::ColumnSchema& column,
               std::string_view value) {
  using enum data::TypeId;
  const data::TypeId type = column.type.id();
  // Drivers read the empty value of other types as null.
  if (value.empty() && type != kText && type != kAscii && type != kBlob) return false;
  if (constraint.kind == ConstraintKind::kNotNull) return true;
  if (constraint.kind == ConstraintKind::kJson) return IsJson(value);
  int64_t length = std::ssize(value);
  if (constraint.kind == ConstraintKind::kLength && type == kText)
    length -= std::ranges::count_if(value, [](char byte) { return (byte & 0xC0) == 0x80; });
  const std::string encoded_length = data::EncodeBigint(length);
  const int order = constraint.OperandType(column).Compare(
      constraint.kind == ConstraintKind::kValue ? value : encoded_length, constraint.operand);
  if (constraint.op == "!=") return order != 0;
  if (order == 0) return constraint.op.ends_with('=');
  return constraint.op.starts_with(order < 0 ? '<' : '>');
}

absl::Status ViolationOf(const data::Constraint& constraint, const data::TableSchema& table,
                         const data::ColumnSchema& column) {
  return base::InvalidRequest(base::StrCat("Column '", column.name, "' of ", table.QualifiedName(),
                                           " must satisfy ", constraint.ToCql(column)));
}

bool WritesValues(const data::Row& row) {
  return row.liveness != data::Liveness() ||
         !std::ranges::all_of(row.cells, &data::Cell::tombstone);
}

// A conditional batch orders its deletions of a partition or a range before its other writes, which then create their rows anew.
bool RowRemains(const ConstraintChecker::Existing& existing, const data::Partition& update,
                const std::string& clustering) {
  const std::vector<data::Row>& rows = existing.found.rows;
  const auto row = std::ranges::lower_bound(rows, clustering, {}, &data::Row::clustering);
  return row != rows.end() && row->clustering == clustering && row->LiveAt(existing.now_seconds) &&
         update.deletion.live() &&
         std::ranges::none_of(update.range_tombstones, [&](const data::RangeTombstone& deleted) {
           return deleted.range.Contains(clustering);
         });
}

bool PartitionRemains(const ConstraintChecker::Existing& existing, const data::Partition& update) {
  const auto is_live = [&](const data::Row& row) { return row.LiveAt(existing.now_seconds); };
  const data::Partition& found = existing.found;
  return update.deletion.live() && ((found.static_row && is_live(*found.static_row)) ||
                                    std::ranges::any_of(found.rows, is_live));
}

}  // namespace

absl::Status DefineConstraints(const ColumnDefinition& definition, data::TableSchema* table) {
  THOLOS_ASSIGN_OR_RETURN(const data::ColumnSchema* column, ResolveColumn(*table, definition.name));
  std::vector<data::Constraint> all = data::ConstraintsOf(*table);
  std::erase_if(all,
                [column](const data::Constraint& each) { return each.column == column->name; });
  for (const ColumnCheck& check : definition.checks) {
    data::Constraint& constraint =
        all.emplace_back(column->name, static_cast<ConstraintKind>(check.kind));
    if (!TakesConstraint(column->type, constraint.kind))
      return ErrorAt(check.position, "a column of type ", column->type.name(),
                     " cannot have this constraint");
    if (constraint.kind < ConstraintKind::kValue) continue;
    const data::DataType type = constraint.OperandType(*column);
    const std::optional<std::string> operand =
        ConvertLiteral(check.operand, type).value_or(std::nullopt);
    if (!operand || IsPresent(check.operand, type))
      return ErrorAt(check.operand.position, "expected a constant of type ", type.name(),
                     ", found ", ShowLiteral(check.operand));
    constraint.op = ToString(check.op);
    constraint.operand = *operand;
  }
  data::SetConstraints(all, table);
  if (all.empty() ||
      table->options.extensions.at(data::kConstraintsExtension).size() <= data::kOptionBytesMax)
    return absl::OkStatus();
  return ErrorAt(definition.position, "the constraints of a table take at most ",
                 data::kOptionBytesMax / 2, " bytes");
}

bool ConstraintChecker::has_required_columns() const {
  return std::ranges::count(constraints_, ConstraintKind::kNotNull, &data::Constraint::kind) > 0;
}

absl::Status ConstraintChecker::CheckKey(data::ColumnKind kind, std::string_view encoded) const {
  const bool is_partition = kind == data::ColumnKind::kPartitionKey;
  for (const data::Constraint& constraint : constraints_) {
    const data::ColumnSchema& column = *table_.Find(constraint.column);
    if (column.kind != kind) continue;
    THOLOS_ASSIGN_OR_RETURN(const auto values, is_partition
                                                   ? data::DecodePartitionKey(table_, encoded)
                                                   : data::DecodeClustering(table_, encoded));
    const size_t place =
        &column - table_.columns.data() - (is_partition ? 0 : table_.partition_key_size());
    // A row of a compact table can lack its last clustering columns.
    if (place < values.size() ? !Satisfies(constraint, column, values[place])
                              : constraint.kind == ConstraintKind::kNotNull)
      return ViolationOf(constraint, table_, column);
  }
  return absl::OkStatus();
}

absl::Status ConstraintChecker::CheckCells(data::ColumnKind kind, const data::Row& row,
                                           bool may_create, bool has_read) const {
  for (const data::Constraint& constraint : constraints_) {
    const data::ColumnSchema& column = *table_.Find(constraint.column);
    if (column.kind != kind) continue;
    const bool is_required = constraint.kind == ConstraintKind::kNotNull;
    const std::span<const data::Cell> cells = row.CellsOf(column.id);
    if (cells.empty() && is_required && may_create)
      return base::InvalidRequest(base::StrCat(
          "Column '", column.name, "' of ", table_.QualifiedName(), " is NOT NULL, so a write ",
          has_read ? "that creates the row" : "without IF EXISTS", " must set it"));
    for (const data::Cell& cell : cells)
      if (cell.tombstone ? is_required : !Satisfies(constraint, column, cell.value))
        return ViolationOf(constraint, table_, column);
  }
  return absl::OkStatus();
}

// A row that violates a constraint can still be deleted.
absl::Status ConstraintChecker::CheckAll(const data::DecoratedKey& key,
                                         const data::Partition& update,
                                         const Existing* existing) const {
  const bool has_read = existing != nullptr;
  const data::Row no_statics;
  const data::Row& statics = update.static_row ? *update.static_row : no_statics;
  const bool writes = WritesValues(statics) || std::ranges::any_of(update.rows, WritesValues);
  if (writes) THOLOS_RETURN_IF_ERROR(CheckKey(data::ColumnKind::kPartitionKey, key.key));
  for (const data::Row& row : update.rows) {
    if (WritesValues(row))
      THOLOS_RETURN_IF_ERROR(CheckKey(data::ColumnKind::kClustering, row.clustering));
    const bool may_create =
        WritesValues(row) && !(has_read && RowRemains(*existing, update, row.clustering));
    THOLOS_RETURN_IF_ERROR(CheckCells(data::ColumnKind::kRegular, row, may_create, has_read));
  }
  const bool may_create = writes && !(has_read && PartitionRemains(*existing, update));
  return CheckCells(data::ColumnKind::kStatic, statics, may_create, has_read);
}

}  // namespace tholos::cql
