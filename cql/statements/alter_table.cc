// ALTER TABLE.
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "cql/statements/constraints.h"
#include "cql/statements/later_values.h"
#include "cql/statements/options.h"
#include "cql/statements/schema_plan.h"
#include "cql/statements/statements.h"
#include "cql/system_tables.h"
#include "cql/text.h"
#include "data/schema/alter.h"
#include "data/schema/compact.h"
#include "data/schema/tombstone_gc.h"

namespace tholos::cql {
namespace {

using Alteration = AlterTableStatement::Kind;

// What is left to do of a statement whose types are resolved, on whatever the table is by then.
struct TableChange {
  AlterTableStatement statement;
  std::vector<data::NewColumn> columns;
  size_t columns_max = 0;
  std::optional<int64_t> dropped_micros;

  absl::StatusOr<data::TableSchema> Apply(const data::TableSchema& table,
                                          int64_t now_micros) const {
    switch (statement.kind) {
      case Alteration::kAdd:
        return Add(table);
      case Alteration::kDrop:
        return Drop(table, now_micros);
      case Alteration::kRename:
        return Rename(table);
      case Alteration::kAlter:
        break;
      case Alteration::kCheck: {
        data::TableSchema changed = table;
        if (!statement.if_column || table.Find(statement.columns[0].name.name) != nullptr)
          THOLOS_RETURN_IF_ERROR(DefineConstraints(statement.columns[0], &changed));
        return changed;
      }
      case Alteration::kOptions: {
        data::TableSchema changed = table;
        for (const Option& option : statement.options) {
          THOLOS_RETURN_IF_ERROR(ApplyTableOption(option, &changed));
        }
        return changed;
      }
      case Alteration::kDropCompactStorage: {
        if (!data::IsCompact(table)) {
          return ErrorAt(statement.position,
                         "Cannot DROP COMPACT STORAGE on table without COMPACT STORAGE");
        }
        data::TableSchema changed = table;
        data::SetCompact(false, &changed);
        return changed;
      }
    }
    return ErrorAt(statement.position, "Altering column types is no longer supported");
  }

 private:
  absl::StatusOr<data::TableSchema> Add(const data::TableSchema& table) const {
    std::vector<data::NewColumn> added;
    for (const data::NewColumn& column : columns) {
      if (statement.if_column && table.Find(column.name) != nullptr) continue;
      added.push_back(column);
    }
    if (table.columns.size() + added.size() > columns_max) {
      return ErrorAt(statement.position, "a table has at most ", columns_max, " columns");
    }
    THOLOS_ASSIGN_OR_RETURN(data::TableSchema changed, data::AddColumns(table, std::move(added)));
    for (const ColumnDefinition& column : statement.columns)
      if (!column.checks.empty() && table.Find(column.name.name) == nullptr)
        THOLOS_RETURN_IF_ERROR(DefineConstraints(column, &changed));
    return changed;
  }

  absl::StatusOr<data::TableSchema> Drop(const data::TableSchema& table, int64_t now_micros) const {
    std::vector<std::string> dropped;
    for (const Identifier& name : statement.names) {
      if (table.Find(name.name) != nullptr) {
        dropped.push_back(name.name);
      } else if (!statement.if_column) {
        return ErrorAt(name.position, "Column ", name.name, " was not found in table '",
                       table.QualifiedName(), "'");
      }
    }
    return data::DropColumns(table, dropped, dropped_micros.value_or(now_micros));
  }

  absl::StatusOr<data::TableSchema> Rename(const data::TableSchema& table) const {
    std::vector<std::pair<std::string, std::string>> renames;
    for (const cql::Rename& rename : statement.renames) {
      if (table.Find(rename.from.name) != nullptr) {
        renames.emplace_back(rename.from.name, rename.to.name);
      } else if (!statement.if_column) {
        return ErrorAt(rename.position, "Column ", rename.from.name, " was not found in table '",
                       table.QualifiedName(), "'");
      }
    }
    return data::RenameColumns(table, renames);
  }
};

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const AlterTableStatement& statement, AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, ResolveKeyspace(statement.table, *context));
  const std::string& name = statement.table.name;
  if (IsProtectedKeyspace(keyspace)) {
    return NotModifiableAt(statement.table.position, keyspace);
  }
  if (coordinator::IsHiddenTable(name)) {
    return ErrorAt(statement.table.position, "the name ", name, " is reserved");
  }
  THOLOS_RETURN_IF_ERROR(CheckNotView(context->state->schema(), keyspace, statement.table));
  TableChange change;
  change.statement = statement;
  change.columns_max = context->limits.table_columns_max;
  if (statement.kind == Alteration::kAdd) {
    for (const ColumnDefinition& column : statement.columns) {
      THOLOS_ASSIGN_OR_RETURN(data::DataType type, ResolveType(column.type, keyspace, *context));
      change.columns.push_back({column.name.name, std::move(type), column.is_static});
    }
  }
  SchemaPlan::Spec spec;
  spec.kind = "alter_table";
  spec.result = {"UPDATED", "TABLE", keyspace, name};
  if (std::ranges::any_of(statement.columns,
                          [](const auto& column) { return !column.checks.empty(); }))
    spec.warnings = {"The constraint holds for new writes. Existing rows were not checked"};
  if (statement.timestamp) {
    DropAsOf drop{.keyspace = keyspace, .table = name};
    const std::string& text = std::get<Literal>(statement.timestamp->value).text;
    if (!absl::SimpleAtoi(text, &drop.timestamp)) {
      return ErrorAt(statement.timestamp->position(), "timestamp ", Abbreviate(text),
                     " is out of range");
    }
    for (const Identifier& column : statement.names) drop.columns.push_back(column.name);
    change.dropped_micros = drop.timestamp;
    spec.check = std::bind_front(RefuseLaterValues, std::move(drop));
  }
  if (statement.if_exists) {
    spec.already_done = [keyspace, name](const data::Schema& schema) {
      return schema.FindTable(keyspace, name) == nullptr;
    };
  }
  if (const TablePtr table = context->state->schema().FindTable(keyspace, name);
      table != nullptr && statement.kind == Alteration::kOptions) {
    // What is wrong is said when the change is made.
    if (const auto altered = change.Apply(*table, 0); altered.ok()) {
      spec.warnings = OptionWarnings(statement.options, *altered);
    }
  }
  spec.change = [keyspace, name, change = std::move(change)](
                    const data::Schema& schema,
                    int64_t now_micros) -> absl::StatusOr<data::Schema> {
    const TablePtr table = schema.FindTable(keyspace, name);
    if (table == nullptr) {
      return ErrorAt(change.statement.table.position, "table ", QuoteName(keyspace), ".",
                     QuoteName(name), " does not exist");
    }
    THOLOS_ASSIGN_OR_RETURN(data::TableSchema altered, change.Apply(*table, now_micros));
    data::NoteGraceChange(*table, now_micros / 1'000'000, &altered);
    return schema.WithAlteredTable(std::move(altered), now_micros);
  };
  return PlanPtr(std::make_shared<SchemaPlan>(
      auth::To(auth::Permission::kAlter, auth::Resource::Table(keyspace, name)), std::move(spec)));
}

}  // namespace tholos::cql
