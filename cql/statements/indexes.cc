// CREATE INDEX and DROP INDEX.
#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "cql/statements/options.h"
#include "cql/statements/schema_plan.h"
#include "cql/statements/statements.h"
#include "cql/system_tables.h"
#include "cql/text.h"
#include "data/schema/indexes.h"
#include "data/schema/validate.h"

namespace tholos::cql {
namespace {

// Cassandra's name of the indexes that CREATE INDEX makes without a class.
constexpr std::string_view kPlainClass = "legacy_local_table";

absl::StatusOr<data::IndexSchema> IndexFrom(const CreateIndexStatement& statement) {
  data::IndexSchema index;
  if (statement.name) index.name = statement.name->name;
  index.column = statement.column.name;
  index.target = static_cast<data::IndexTarget>(statement.part);
  if (statement.class_name && absl::AsciiStrToLower(*statement.class_name) != kPlainClass) {
    index.class_name = *statement.class_name;
  }
  if (statement.custom && index.class_name.empty()) {
    return ErrorAt(statement.position, "CUSTOM index requires specifying the index class");
  }
  for (const Option& option : statement.options) {
    if (option.name != "options") {
      return ErrorAt(option.position, "Unknown property '", option.name, "'");
    }
    if (index.class_name.empty()) {
      return ErrorAt(option.position, "Cannot specify options for a non-CUSTOM index");
    }
    THOLOS_ASSIGN_OR_RETURN(index.options, MapOption(option));
  }
  return index;
}

// ScyllaDB's vector index becomes a storage-attached one.
absl::Status MapVectorIndex(const CreateIndexStatement& statement, const AnalysisContext& context,
                            data::IndexSchema* index, std::vector<std::string>* ignored) {
  if (absl::AsciiStrToLower(index->class_name) != "vector_index") return absl::OkStatus();
  THOLOS_ASSIGN_OR_RETURN(const TablePtr table, ResolveTable(statement.table, context));
  THOLOS_ASSIGN_OR_RETURN(const data::ColumnSchema* column,
                          ResolveColumn(*table, statement.column));
  if (column->type.id() != data::TypeId::kVector)
    return ErrorAt(statement.column.position,
                   "vector_index takes a column of type vector<float, n>");
  index->class_name = "StorageAttachedIndex";
  for (const char* option : {"oversampling", "quantization", "rescoring", "search_beam_width"})
    if (index->options.erase(option) > 0) ignored->emplace_back(option);
  return absl::OkStatus();
}

bool IsTaken(const data::Schema& schema, const std::string& keyspace, const std::string& name) {
  return FindIndexed(schema, keyspace, name) != nullptr;
}

// CREATE INDEX ON t (l) is one on the values of l.
void CompleteTarget(const data::TableSchema& table, data::IndexSchema* index) {
  const data::ColumnSchema* column = table.Find(index->column);
  const bool elements = column != nullptr && column->type.is_collection();
  if (elements && index->target == data::IndexTarget::kColumn) {
    index->target = data::IndexTarget::kValues;
  }
}

bool HasEqual(const data::TableSchema& table, data::IndexSchema index) {
  CompleteTarget(table, &index);
  const std::vector<data::IndexSchema> all = data::IndexesOf(table);
  return std::any_of(all.begin(), all.end(), [&index](const data::IndexSchema& other) {
    index.name = other.name;
    return index == other;
  });
}

}  // namespace

std::string FreeIndexName(const data::Schema& schema, const data::TableSchema& table,
                          const std::string& column) {
  std::string name = base::StrCat(table.name, "_", column, "_idx");
  std::erase_if(name, [](char c) { return !absl::ascii_isalnum(c) && c != '_'; });
  std::string free = name;
  for (int i = 1; IsTaken(schema, table.keyspace, free) || data::FindIndex(table, free); ++i)
    free = base::StrCat(name, "_", i);
  return free;
}

TablePtr FindIndexed(const data::Schema& schema, std::string_view keyspace,
                     std::string_view index) {
  for (const TablePtr& table : schema.tables(keyspace)) {
    if (coordinator::IsHiddenTable(table->name)) continue;
    if (data::FindIndex(*table, index).has_value()) return table;
  }
  return nullptr;
}

absl::StatusOr<PlanPtr> Analyze(const CreateIndexStatement& statement, AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, ResolveKeyspace(statement.table, *context));
  THOLOS_RETURN_IF_ERROR(CheckNotView(context->state->schema(), keyspace, statement.table));
  const std::string& name = statement.table.name;
  const Position position = statement.table.position;
  if (IsProtectedKeyspace(keyspace)) return NotModifiableAt(position, keyspace);
  if (coordinator::IsHiddenTable(name)) {
    return ErrorAt(position, "the name ", name, " is reserved");
  }
  THOLOS_ASSIGN_OR_RETURN(data::IndexSchema index, IndexFrom(statement));
  std::vector<std::string> ignored = data::IgnoredOptions(index);
  THOLOS_RETURN_IF_ERROR(MapVectorIndex(statement, *context, &index, &ignored));
  if (index.name.size() > data::kTableNameBytesMax) {
    return ErrorAt(statement.name->position, "the name of an index has at most ",
                   data::kTableNameBytesMax, " bytes");
  }
  SchemaPlan::Spec spec;
  spec.kind = "create_index";
  spec.result = {"UPDATED", "TABLE", keyspace, name};
  for (const std::string& option : ignored) {
    spec.warnings.push_back(base::StrCat(
        "The index option '", option, "' has no effect: the index works as it would without it."));
  }
  // Every index serves queries within a partition, so a local one adds nothing to an equal one.
  if (!statement.partition_key.empty()) {
    THOLOS_ASSIGN_OR_RETURN(const TablePtr table, ResolveTable(statement.table, *context));
    if (!std::ranges::equal(statement.partition_key,
                            std::span(table->columns).first(table->partition_key_size()), {},
                            &Identifier::name, &data::ColumnSchema::name))
      return ErrorAt(statement.partition_key[0].position,
                     "a local index must begin with the table's partition key");
    spec.already_done = [keyspace, name, index](const data::Schema& schema) {
      const TablePtr now = schema.FindTable(keyspace, name);
      return now != nullptr && HasEqual(*now, index);
    };
  }
  if (statement.if_not_exists) {
    spec.already_done = [keyspace, name, index](const data::Schema& schema) {
      const TablePtr table = schema.FindTable(keyspace, name);
      return table != nullptr && (IsTaken(schema, keyspace, index.name) || HasEqual(*table, index));
    };
  }
  spec.change = [keyspace, name, index, position](
                    const data::Schema& schema,
                    int64_t now_micros) -> absl::StatusOr<data::Schema> {
    const TablePtr table = schema.FindTable(keyspace, name);
    if (table == nullptr) return ErrorAt(position, "Table '", name, "' doesn't exist");
    data::IndexSchema made = index;
    CompleteTarget(*table, &made);
    if (made.name.empty()) made.name = FreeIndexName(schema, *table, made.column);
    if (IsTaken(schema, keyspace, made.name)) {
      return base::InvalidRequest(base::StrCat("Index '", made.name, "' already exists"));
    }
    THOLOS_RETURN_IF_ERROR(data::CheckIndex(*table, made));
    data::TableSchema altered = *table;
    data::AddIndex(made, &altered);
    return schema.WithAlteredTable(std::move(altered), now_micros);
  };
  return PlanPtr(std::make_shared<SchemaPlan>(
      auth::To(auth::Permission::kAlter, auth::Resource::Table(keyspace, name)), std::move(spec)));
}

absl::StatusOr<PlanPtr> Analyze(const DropIndexStatement& statement, AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, ResolveKeyspace(statement.index, *context));
  const std::string& index = statement.index.name;
  if (IsProtectedKeyspace(keyspace)) return NotModifiableAt(statement.index.position, keyspace);
  const TablePtr table = FindIndexed(context->state->schema(), keyspace, index);
  SchemaPlan::Spec spec;
  spec.kind = "drop_index";
  spec.result = {"UPDATED", "TABLE", keyspace, table == nullptr ? "" : table->name};
  if (statement.if_exists) {
    spec.already_done = [keyspace, index](const data::Schema& schema) {
      return !IsTaken(schema, keyspace, index);
    };
  }
  spec.change = [keyspace, index](const data::Schema& schema,
                                  int64_t now_micros) -> absl::StatusOr<data::Schema> {
    const TablePtr indexed = FindIndexed(schema, keyspace, index);
    if (indexed == nullptr) {
      return base::InvalidRequest(base::StrCat("Index '", keyspace, ".", index, "' doesn't exist"));
    }
    data::TableSchema altered = *indexed;
    data::RemoveIndex(index, &altered);
    return schema.WithAlteredTable(std::move(altered), now_micros);
  };
  return PlanPtr(std::make_shared<SchemaPlan>(
      auth::To(auth::Permission::kAlter, table == nullptr
                                             ? auth::Resource::AllTables(keyspace)
                                             : auth::Resource::Table(keyspace, table->name)),
      std::move(spec)));
}

}  // namespace tholos::cql
