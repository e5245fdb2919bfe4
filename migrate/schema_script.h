// The CQL statements that define one table: a snapshot's schema.cql, or the output of DESCRIBE.
#pragma once

#include <compare>
#include <string>
#include <string_view>
#include <vector>

#include <map>
#include "absl/status/statusor.h"
#include "cql/ast.h"
#include "data/types/type_parser.h"
#include "migrate/column_mapping.h"

namespace tholos::migrate {

struct TableName {
  std::string keyspace;
  std::string table;

  std::string ToString() const { return keyspace + "." + table; }
  friend auto operator<=>(const TableName&, const TableName&) = default;
};

struct SchemaScript {
  std::vector<cql::CreateTypeStatement> types;
  cql::CreateTableStatement table;
  std::vector<cql::AlterTableStatement> alterations;  // ADD and DROP
  std::vector<cql::CreateIndexStatement> indexes;
  std::vector<std::string> ignored;  // for each other statement, why
  bool has_masks = false;            // `table` is without them

  TableName name() const { return {table.table.keyspace, table.table.name}; }
};

// Also finds the definition of a compact table, which Cassandra puts into a comment. Statements of other
// kinds are never run. kInvalidArgument unless the text creates exactly one table.
absl::StatusOr<SchemaScript> ParseSchemaScript(std::string_view text);

// Splits the schema of a whole cluster into what a snapshot has as schema.cql, for each table, view and index of ScyllaDB.
std::map<TableName, std::string> SplitClusterSchema(std::string_view text);

// Whether it is the schema.cql of a materialized view, or of an index of ScyllaDB.
bool DefinesOnlyViewOrIndex(std::string_view text);

// Raises the times in `dropped` to those of the script's ALTER TABLE ... DROP ... USING TIMESTAMP.
void AddDropTimes(const SchemaScript& script, DropTimes* dropped);

// Makes the script create `name`, without the old table's id and without options that Tholos refuses.
// Those are added to `ignored`.
SchemaScript AdaptedScript(SchemaScript script, const TableName& name);

// Returns the id and the columns, numbered as CREATE TABLE and ALTER TABLE number them.
absl::StatusOr<data::TableSchema> TableOfScript(const SchemaScript& script,
                                                const data::UserTypeResolver& types);

}  // namespace tholos::migrate
