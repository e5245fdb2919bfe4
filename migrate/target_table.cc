#include "migrate/target_table.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/parser.h"

namespace tholos::migrate {
namespace {

using data::QuoteName;
using data::QuoteString;

std::string WhereTable(const TableName& name) {
  return base::StrCat(" WHERE keyspace_name = ", QuoteString(name.keyspace),
                      " AND table_name = ", QuoteString(name.table));
}

absl::Status CreateTargetKeyspace(const TargetCluster& cluster, const std::string& keyspace) {
  THOLOS_ASSIGN_OR_RETURN(
      const auto present,
      cluster.run("SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = " +
                  QuoteString(keyspace)));
  if (!present.empty()) return absl::OkStatus();
  THOLOS_RETURN_IF_ERROR(cluster.run(base::StrCat(
      "CREATE KEYSPACE IF NOT EXISTS ", QuoteName(keyspace),
      " WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': ",
      cluster.replication_factor, "}")));
  cluster.report(base::StrCat("Created keyspace ", keyspace, " with replication factor ",
                              cluster.replication_factor, " in each datacenter"));
  return absl::OkStatus();
}

absl::Status CreateTargetTable(const TargetCluster& cluster, const SchemaScript& script) {
  const std::string name = script.name().ToString();
  THOLOS_RETURN_IF_ERROR(CreateTargetKeyspace(cluster, script.name().keyspace));
  for (const auto& type : script.types) THOLOS_RETURN_IF_ERROR(cluster.run(cql::ToCql(type)));
  THOLOS_RETURN_IF_ERROR(cluster.run(cql::ToCql(script.table)));
  for (const auto& alter : script.alterations)
    THOLOS_RETURN_IF_ERROR(cluster.run(cql::ToCql(alter)));
  cluster.report("Created table " + name);
  for (const std::string& ignored : script.ignored)
    cluster.report(base::StrCat("warning: ", name, " is created without ", ignored));
  for (const auto& index : script.indexes) {
    const std::string statement = cql::ToCql(index);
    if (const auto created = cluster.run(statement); !created.ok())
      cluster.report(base::StrCat("warning: ", statement, ": ", created.status().message()));
  }
  return absl::OkStatus();
}

// The first row has the statement in its last column. Those of indexes follow it.
absl::StatusOr<std::string> Described(const TargetCluster& cluster, const std::string& what) {
  THOLOS_ASSIGN_OR_RETURN(const auto rows, cluster.run("DESCRIBE " + what));
  if (rows.empty() || rows[0].empty()) return absl::NotFoundError("there is no " + what);
  return rows[0].back();
}

std::optional<data::UserType> DescribedType(const TargetCluster& cluster,
                                            const std::string& keyspace, std::string_view name,
                                            const data::UserTypeResolver& types) {
  const auto text =
      Described(cluster, base::StrCat("TYPE ", QuoteName(keyspace), ".", QuoteName(name)));
  const auto parsed = cql::Parse(text.value_or(""));
  const auto* create =
      parsed.ok() ? std::get_if<cql::CreateTypeStatement>(&parsed->statement) : nullptr;
  if (create == nullptr) return std::nullopt;
  data::UserType type{.keyspace = keyspace, .name = std::string(name)};
  for (const cql::FieldDefinition& field : create->fields) {
    const auto field_type = data::ParseType(cql::ToCql(field.type), types);
    if (!field_type.ok()) return std::nullopt;
    type.field_names.push_back(field.name.name);
    type.field_types.push_back(*field_type);
  }
  return type;
}

// WITH INTERNALS gives statements that lead to the same column ids. The node checks them before it loads.
absl::StatusOr<data::TableSchema> DescribedTable(const TargetCluster& cluster,
                                                 const TableName& name) {
  THOLOS_ASSIGN_OR_RETURN(
      const std::string text,
      Described(cluster, base::StrCat("TABLE ", QuoteName(name.keyspace), ".",
                                      QuoteName(name.table), " WITH INTERNALS")));
  THOLOS_ASSIGN_OR_RETURN(const SchemaScript script, ParseSchemaScript(text));
  const data::UserTypeResolver types = [&](std::string_view, std::string_view type) {
    return DescribedType(cluster, name.keyspace, type, types);
  };
  return TableOfScript(script, types);
}

absl::StatusOr<DropTimes> DroppedInTarget(const TargetCluster& cluster, const TableName& name) {
  THOLOS_ASSIGN_OR_RETURN(
      const auto rows,
      cluster.run("SELECT column_name, dropped_time FROM system_schema.dropped_columns" +
                  WhereTable(name)));
  DropTimes dropped;
  for (const std::vector<std::string>& row : rows)
    if (row.size() == 2 && row[1].size() == 8) dropped[row[0]] = data::DecodeBigint(row[1]) * 1000;
  return dropped;
}

// SSTables have only the types of key columns, which may be equal for different keys.
absl::Status CheckKeyNames(const SchemaScript& script, const data::TableSchema& table) {
  std::vector<cql::Identifier> key = script.table.primary_key.partition;
  const std::vector<cql::Identifier>& clustering = script.table.primary_key.clustering;
  key.insert(key.end(), clustering.begin(), clustering.end());
  for (size_t i = 0; i < key.size(); ++i) {
    if (i < table.columns.size() && table.columns[i].is_key() &&
        table.columns[i].name == key[i].name)
      continue;
    return absl::FailedPreconditionError(
        base::StrCat("column ", key[i].name, " is number ", i + 1,
                     " of the primary key in schema.cql, but not in ", table.QualifiedName()));
  }
  return absl::OkStatus();
}

// Returns for each column of the scripts whether it is live. If they disagree, those that have the
// column's latest drop decide.
std::map<std::string, bool> LiveInSource(const std::vector<SchemaScript>& scripts) {
  std::map<std::string, std::pair<data::Timestamp, bool>> latest;
  for (const SchemaScript& script : scripts) {
    std::map<std::string, bool> live;
    for (const cql::ColumnDefinition& column : script.table.columns) live[column.name.name] = true;
    for (const cql::AlterTableStatement& alter : script.alterations) {
      for (const cql::Identifier& column : alter.names) live[column.name] = false;
      for (const cql::ColumnDefinition& column : alter.columns) live[column.name.name] = true;
    }
    DropTimes dropped;
    AddDropTimes(script, &dropped);
    for (const auto& [column, is_live] : live) {
      const std::pair version(dropped.try_emplace(column, data::kNoTimestamp).first->second,
                              is_live);
      auto& known = latest.try_emplace(column, version).first->second;
      known = std::max(known, version);
    }
  }
  std::map<std::string, bool> live;
  for (const auto& [column, version] : latest) live[column] = version.second;
  return live;
}

void FindLocalDrops(const std::vector<SchemaScript>& scripts, ImportTarget* target) {
  const std::map<std::string, bool> live = LiveInSource(scripts);
  DropTimes in_source;
  for (const SchemaScript& script : scripts) AddDropTimes(script, &in_source);
  for (const auto& [column, time] : target->dropped) {
    const auto known = live.find(column);
    const auto source = in_source.find(column);
    const bool dropped_later = source == in_source.end() || source->second < time;
    if (known == live.end()) {
      target->local_drops[column] = LocalDrop::kUnknownInSource;
    } else if (known->second && (dropped_later || target->table.Find(column) == nullptr)) {
      target->local_drops[column] = LocalDrop::kLiveInSource;
    }
  }
}

// Indexes are compared by what they index, because their names may differ.
std::pair<std::string, cql::CreateIndexStatement::Part> IndexedPart(
    const cql::CreateIndexStatement& index) {
  using Part = cql::CreateIndexStatement::Part;
  return {index.column.name, index.part == Part::kValues ? Part::kColumn : index.part};
}

// An earlier run may have failed between CREATE TABLE and the statements that follow it.
absl::Status WarnOfUnfinishedTable(const TargetCluster& cluster, const TableName& name,
                                   const std::vector<SchemaScript>& scripts,
                                   const data::TableSchema& table) {
  for (const auto& [column, is_live] : LiveInSource(scripts)) {
    if (is_live || table.Find(column) == nullptr) continue;
    cluster.report(base::StrCat("warning: ", name.ToString(), " still has column ", column,
                                ", which schema.cql drops"));
  }
  THOLOS_ASSIGN_OR_RETURN(const auto rows,
                          cluster.run(base::StrCat("DESCRIBE TABLE ", QuoteName(name.keyspace), ".",
                                                   QuoteName(name.table))));
  std::set<std::pair<std::string, cql::CreateIndexStatement::Part>> seen;
  for (const std::vector<std::string>& row : rows) {
    if (row.empty()) continue;
    const auto parsed = cql::Parse(row.back());
    const auto* index =
        parsed.ok() ? std::get_if<cql::CreateIndexStatement>(&parsed->statement) : nullptr;
    if (index != nullptr) seen.insert(IndexedPart(*index));
  }
  for (const SchemaScript& script : scripts) {
    const SchemaScript adapted = AdaptedScript(script, name);
    for (const cql::CreateIndexStatement& index : adapted.indexes) {
      if (!seen.insert(IndexedPart(index)).second) continue;
      cluster.report(base::StrCat("warning: ", name.ToString(),
                                  " lacks an index of schema.cql: ", cql::ToCql(index)));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ImportTarget> PrepareTarget(const TargetCluster& cluster, const TableName& name,
                                           const std::vector<SchemaScript>& scripts,
                                           const DropTimes& dropped) {
  THOLOS_ASSIGN_OR_RETURN(
      const auto present,
      cluster.run("SELECT table_name FROM system_schema.tables" + WhereTable(name)));
  if (present.empty() && scripts.empty()) {
    return absl::FailedPreconditionError(
        "the table does not exist, and its files have no usable schema.cql. Create it first");
  }
  if (present.empty())
    THOLOS_RETURN_IF_ERROR(CreateTargetTable(cluster, AdaptedScript(scripts.front(), name)));
  ImportTarget target;
  target.is_new = present.empty();
  THOLOS_ASSIGN_OR_RETURN(target.table, DescribedTable(cluster, name));
  THOLOS_ASSIGN_OR_RETURN(target.dropped, DroppedInTarget(cluster, name));
  for (const SchemaScript& script : scripts) {
    THOLOS_RETURN_IF_ERROR(CheckKeyNames(script, target.table));
    AddDropTimes(script, &target.dropped);
  }
  FindLocalDrops(scripts, &target);
  for (const auto& [column, time] : dropped) {
    data::Timestamp& known = target.dropped.try_emplace(column, time).first->second;
    known = std::max(known, time);
  }
  if (!present.empty())
    THOLOS_RETURN_IF_ERROR(WarnOfUnfinishedTable(cluster, name, scripts, target.table));
  return target;
}

}  // namespace tholos::migrate
