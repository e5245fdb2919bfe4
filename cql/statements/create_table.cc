// CREATE TABLE.
#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "cql/parser.h"
#include "cql/statements/constraints.h"
#include "cql/statements/options.h"
#include "cql/statements/schema_plan.h"
#include "cql/statements/statements.h"
#include "cql/system_tables.h"
#include "cql/text.h"
#include "data/schema/compact.h"
#include "data/schema/indexes.h"
#include "data/schema/validate.h"
#include "data/schema/views.h"

namespace tholos::cql {
namespace {

constexpr size_t kColumnNameBytesMax = 1024;

// From the statement to a TableSchema whose id is still to be given.
class TableBuilder {
 public:
  TableBuilder(const CreateTableStatement& statement, const AnalysisContext& context)
      : statement_(statement), context_(context), limits_(context.limits) {}

  absl::Status TakeOptions() {
    for (const Option& option : statement_.options) {
      THOLOS_RETURN_IF_ERROR(ApplyTableOption(option, &table_));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<data::TableSchema> Build(std::string keyspace) {
    table_.keyspace = std::move(keyspace);
    table_.name = statement_.table.name;
    THOLOS_RETURN_IF_ERROR(CollectColumns());
    THOLOS_RETURN_IF_ERROR(
        AddKey(statement_.primary_key.partition, data::ColumnKind::kPartitionKey));
    THOLOS_RETURN_IF_ERROR(
        AddKey(statement_.primary_key.clustering, data::ColumnKind::kClustering));
    THOLOS_RETURN_IF_ERROR(AddOthers());
    THOLOS_RETURN_IF_ERROR(ApplyClusteringOrder());
    if (statement_.compact_storage) data::SetCompact(true, &table_);
    for (const ColumnDefinition& column : statement_.columns)
      if (!column.checks.empty()) THOLOS_RETURN_IF_ERROR(DefineConstraints(column, &table_));
    return std::move(table_);
  }

 private:
  struct Definition {
    const ColumnDefinition* definition = nullptr;
    data::DataType type;
    bool reversed = false;  // by the class of its type
    bool in_key = false;
  };

  absl::Status CollectColumns() {
    if (statement_.columns.size() > limits_.table_columns_max) {
      return ErrorAt(statement_.position, "the table has ", statement_.columns.size(),
                     " columns, the limit is ", limits_.table_columns_max);
    }
    for (const ColumnDefinition& definition : statement_.columns) {
      THOLOS_ASSIGN_OR_RETURN(const data::DataType type,
                              ResolveType(definition.type, table_.keyspace, context_));
      const std::string& name = definition.name.name;
      if (name.size() > kColumnNameBytesMax) {
        return ErrorAt(definition.position, "the name '", Abbreviate(name), "' has ", name.size(),
                       " bytes, the limit is ", kColumnNameBytesMax);
      }
      if (!columns_.emplace(name, Definition{&definition, type, IsReversed(definition.type)})
               .second) {
        return ErrorAt(definition.position, "column '", Abbreviate(name), "' is defined twice");
      }
    }
    return absl::OkStatus();
  }

  absl::Status AddKey(const std::vector<Identifier>& names, data::ColumnKind kind) {
    for (const Identifier& name : names) {
      const auto found = columns_.find(name.name);
      if (found == columns_.end()) {
        return ErrorAt(name.position, "unknown column '", Abbreviate(name.name),
                       "' in PRIMARY KEY");
      }
      Definition& column = found->second;
      if (std::exchange(column.in_key, true)) {
        return ErrorAt(name.position, "column '", name.name, "' is twice in PRIMARY KEY");
      }
      if (column.definition->is_static) {
        return ErrorAt(column.definition->position, "Static column '", name.name,
                       "' cannot be part of the PRIMARY KEY");
      }
      const bool clustering = kind == data::ColumnKind::kClustering;
      table_.columns.push_back({.name = name.name,
                                .type = column.type,
                                .kind = kind,
                                .descending = clustering && column.reversed});
    }
    return absl::OkStatus();
  }

  // By name; a map is sorted.
  absl::Status AddOthers() {
    for (const auto& [name, column] : columns_) {
      if (column.in_key) continue;
      const bool is_static = column.definition->is_static;
      if (is_static && statement_.primary_key.clustering.empty()) {
        return ErrorAt(column.definition->position,
                       "Static columns are only useful (and thus allowed) if the table has at "
                       "least one clustering column");
      }
      table_.columns.push_back(
          {.name = name,
           .type = column.type,
           .kind = is_static ? data::ColumnKind::kStatic : data::ColumnKind::kRegular,
           .id = table_.next_column_id++});
    }
    return absl::OkStatus();
  }

  // WITH CLUSTERING ORDER BY names clustering columns in their order, from the first; the others are
  // ascending.
  absl::Status ApplyClusteringOrder() {
    const std::vector<Ordering>& orderings = statement_.clustering_order;
    if (orderings.empty()) return absl::OkStatus();
    const size_t first = statement_.primary_key.partition.size();
    const std::vector<Identifier>& clustering = statement_.primary_key.clustering;
    for (size_t i = 0; i < orderings.size(); ++i) {
      const Identifier& name = orderings[i].column;
      if (i >= clustering.size() || name != clustering[i]) {
        return ErrorAt(name.position, "expected ",
                       i < clustering.size()
                           ? base::StrCat("clustering column '", clustering[i].name, "'")
                           : "no further column",
                       " in CLUSTERING ORDER BY, found '", Abbreviate(name.name), "'");
      }
      table_.columns[first + i].descending = orderings[i].descending;
    }
    return absl::OkStatus();
  }

  const CreateTableStatement& statement_;
  const AnalysisContext& context_;
  const QueryLimits& limits_;
  std::map<std::string, Definition> columns_;
  data::TableSchema table_;
};

absl::Status NoSuchKeyspace(const std::string& keyspace, Position position) {
  return ErrorAt(position, "keyspace ", QuoteName(keyspace), " does not exist");
}

// Whether the id that a statement gives can be the table's. That of a dropped table would bring back
// what replicas that were down then, logs and hints still have of it.
bool MayHaveItsId(const data::Schema& schema, const data::TableSchema& table) {
  return !schema.HasDropped(table.keyspace, table.name, table.id);
}

// A table counts, or it does not: an increment is no write like others.
bool MixesCounters(const data::TableSchema& table) {
  bool counters = false, others = false;
  for (const data::ColumnSchema& column : table.columns) {
    if (column.kind < data::ColumnKind::kStatic) continue;
    (column.type.id() == data::TypeId::kCounter ? counters : others) = true;
  }
  return counters && others;
}

absl::StatusOr<PlanPtr> PlanNewTable(const CreateTableStatement& statement,
                                     const std::vector<data::IndexSchema>& indexes,
                                     AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, ResolveKeyspace(statement.table, *context));
  const Position position = statement.table.position;
  if (IsProtectedKeyspace(keyspace)) {
    return NotModifiableAt(position, keyspace);
  }
  if (context->state->schema().FindKeyspace(keyspace) == nullptr) {
    return NoSuchKeyspace(keyspace, position);
  }
  if (coordinator::IsHiddenTable(statement.table.name)) {
    return ErrorAt(position, "the name ", statement.table.name, " is reserved");
  }
  THOLOS_RETURN_IF_ERROR(CheckedName(data::CheckTableName(statement.table.name), position));
  TableBuilder builder(statement, *context);
  THOLOS_RETURN_IF_ERROR(builder.TakeOptions());
  absl::StatusOr<data::TableSchema> built = builder.Build(keyspace);
  if (built.ok() && MixesCounters(*built))
    built = base::InvalidRequest("Cannot mix counter and non counter columns in the same table");
  SchemaPlan::Spec spec;
  spec.kind = "create_table";
  spec.result = {"CREATED", "TABLE", keyspace, statement.table.name};
  if (!built.ok()) {
    if (statement.if_not_exists ||
        context->state->schema().FindTable(keyspace, statement.table.name) == nullptr) {
      return built.status();
    }
    // Whoever runs a schema again hears that the table exists, also where its definition would not do
    // today. Whether it still does, only the newest schema can say.
    spec.change = [wrong = built.status(), keyspace, name = statement.table.name](
                      const data::Schema& schema,
                      int64_t now_micros) -> absl::StatusOr<data::Schema> {
      const auto existing = schema.FindTable(keyspace, name);
      if (existing == nullptr) return wrong;
      return schema.WithTable(*existing, now_micros);
    };
    return PlanPtr(std::make_shared<SchemaPlan>(
        auth::To(auth::Permission::kCreate, auth::Resource::AllTables(keyspace)), std::move(spec)));
  }
  data::TableSchema table = *std::move(built);
  spec.warnings = OptionWarnings(statement.options, table);
  if (!table.id.IsNil() && !MayHaveItsId(context->state->schema(), table)) {
    spec.warnings.push_back(base::StrCat("a table ", table.QualifiedName(),
                                         " was dropped: the new one gets an id of its own, for "
                                         "old data may be stored under the given one"));
  }
  if (statement.if_not_exists) {
    spec.already_done = [keyspace, name = table.name](const data::Schema& schema) {
      return schema.FindTable(keyspace, name) != nullptr;
    };
  }
  spec.change = [table = std::move(table), indexes, position](
                    const data::Schema& schema,
                    int64_t now_micros) -> absl::StatusOr<data::Schema> {
    if (schema.FindKeyspace(table.keyspace) == nullptr) {
      return NoSuchKeyspace(table.keyspace, position);
    }
    data::TableSchema with_id = table;
    if (table.id.IsNil() || !MayHaveItsId(schema, table)) with_id.id = schema.NewTableId(table);
    for (data::IndexSchema index : indexes) {
      index.name = FreeIndexName(schema, with_id, index.column);
      THOLOS_RETURN_IF_ERROR(data::CheckIndex(with_id, index));
      data::AddIndex(index, &with_id);
    }
    return schema.WithTable(std::move(with_id), now_micros);
  };
  return PlanPtr(std::make_shared<SchemaPlan>(
      auth::To(auth::Permission::kCreate, auth::Resource::AllTables(keyspace)), std::move(spec)));
}

}  // namespace

// LIKE stands for the description of its table, whose user types are looked up in the new table's keyspace.
absl::StatusOr<PlanPtr> Analyze(const CreateTableStatement& statement, AnalysisContext* context) {
  if (!statement.like) return PlanNewTable(statement, {}, context);
  THOLOS_ASSIGN_OR_RETURN(const TablePtr source, ResolveTable(*statement.like, *context));
  THOLOS_ASSIGN_OR_RETURN(ParsedStatement described, Parse(data::DescribeTable(*source)));
  auto& copy = std::get<CreateTableStatement>(described.statement);
  copy.table = statement.table;
  copy.if_not_exists = statement.if_not_exists;
  std::erase_if(copy.options, [&statement](const Option& option) {
    return std::ranges::count(statement.options, option.name, &Option::name) > 0;
  });
  copy.options.insert(copy.options.end(), statement.options.begin(), statement.options.end());
  // An error must point into the statement that the client has sent.
  const std::function<void(TypeName&)> relocate = [&](TypeName& type) {
    type.position = statement.table.position;
    std::ranges::for_each(type.params, relocate);
  };
  std::ranges::for_each(copy.columns, relocate, &ColumnDefinition::type);
  return PlanNewTable(
      copy, statement.with_indexes ? data::IndexesOf(*source) : std::vector<data::IndexSchema>(),
      context);
}

absl::StatusOr<PlanPtr> Analyze(const DropTableStatement& statement, AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, ResolveKeyspace(statement.table, *context));
  const std::string& name = statement.table.name;
  const Position position = statement.table.position;
  if (IsProtectedKeyspace(keyspace)) {
    return NotModifiableAt(position, keyspace);
  }
  if (coordinator::IsHiddenTable(name)) {
    return ErrorAt(position, "the name ", name, " is reserved");
  }
  THOLOS_RETURN_IF_ERROR(CheckNotView(context->state->schema(), keyspace, statement.table));
  SchemaPlan::Spec spec;
  spec.kind = "drop_table";
  spec.result = {"DROPPED", "TABLE", keyspace, name};
  if (statement.if_exists) {
    spec.already_done = [keyspace, name](const data::Schema& schema) {
      return schema.FindTable(keyspace, name) == nullptr;
    };
  }
  spec.change = [keyspace, name, position](const data::Schema& schema,
                                           int64_t now_micros) -> absl::StatusOr<data::Schema> {
    if (schema.FindTable(keyspace, name) == nullptr) {
      return ErrorAt(position, "table ", QuoteName(keyspace), ".", QuoteName(name),
                     " does not exist");
    }
    std::string views;
    for (const data::ViewPtr& view : schema.ViewsOf(schema.FindTable(keyspace, name)->id))
      base::StrAppend(&views, views.empty() ? "" : ", ", view->shown->name);
    if (!views.empty())
      return ErrorAt(position, "Cannot drop a table when materialized views still depend on it (",
                     views, ")");
    return schema.WithoutTable(keyspace, name, now_micros);
  };
  return PlanPtr(std::make_shared<SchemaPlan>(
      auth::To(auth::Permission::kDrop, auth::Resource::Table(keyspace, name)), std::move(spec)));
}

}  // namespace tholos::cql
