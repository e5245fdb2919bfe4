#include "migrate/missing_types.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/strings.h"
#include "cql/parser.h"
#include "migrate/file_name.h"
#include "migrate/sstable_reader.h"

namespace tholos::migrate {
namespace {

// By keyspace and name.
using TypeCatalog = std::map<std::pair<std::string, std::string>, cql::CreateTypeStatement>;

void CatalogTypesIn(const data::DataType& type, TypeCatalog* catalog) {
  for (const data::DataType& inner : type.arguments()) CatalogTypesIn(inner, catalog);
  if (type.id() != data::TypeId::kUdt) return;
  const data::UserType& definition = type.user_type();
  const std::pair name(definition.keyspace, definition.name);
  const auto known = catalog->find(name);
  if (known != catalog->end() && known->second.fields.size() >= definition.field_names.size())
    return;
  const auto parsed = cql::Parse(data::DescribeType(definition));
  if (!parsed.ok()) return;
  if (const auto* create = std::get_if<cql::CreateTypeStatement>(&parsed->statement))
    (*catalog)[name] = *create;
}

void CatalogTypesIn(const Header& header, TypeCatalog* catalog) {
  for (const MarshalType& column : header.partition_key) CatalogTypesIn(column.type, catalog);
  for (const MarshalType& column : header.clustering) CatalogTypesIn(column.type, catalog);
  for (const MarshalType& column : header.columns) CatalogTypesIn(column.type, catalog);
}

// A script has the newest names, but may lack their letter case, and the fields that were added after it.
void MergeType(const cql::CreateTypeStatement& scripted, cql::CreateTypeStatement* known) {
  std::vector<cql::FieldDefinition> fields = std::exchange(*known, scripted).fields;
  for (size_t i = 0; i < fields.size(); ++i) {
    if (i == known->fields.size()) known->fields.push_back(fields[i]);
    std::string& name = known->fields[i].name.name;
    if (name == absl::AsciiStrToLower(fields[i].name.name)) name = fields[i].name.name;
  }
}

// ScyllaDB's schema.cql does not mention dropped columns. It is as new as the files beside it.
base::Task<void> NoteUnlistedColumns(base::FileSystem& fs, const SSTableReader& reader,
                                     SourceTable* table) {
  const std::string& path = reader.path();
  const bool of_scylla = (co_await fs.Exists(ComponentPath(path, "Scylla.db"))).value_or(false);
  const bool has_script = (co_await fs.Exists(ParentOfPath(path) + "/schema.cql")).value_or(false);
  if (!table->scripts_omit_drops && (!of_scylla || !has_script)) co_return;
  for (const HeaderColumn& column : reader.header().columns) {
    const auto lists = [&column](const SchemaScript& script) {
      return std::ranges::any_of(script.table.columns, [&](const auto& each) {
        return absl::EqualsIgnoreCase(each.name.name, column.name);
      });
    };
    if (!column.valueless && std::ranges::none_of(table->scripts, lists))
      table->unlisted_columns.insert(column.name);
  }
}

// Appends the types of one script, each behind those that it consists of.
struct TypeOrdering {
  const TypeCatalog& catalog;
  SchemaScript& script;
  std::set<std::string> visited = {};

  void Add(const cql::TypeName& type, uint32_t depth = 0) {
    if (depth > 2 * data::kTypeDepthMax) return;
    for (const cql::TypeName& inner : type.params) Add(inner, depth + 1);
    const auto found = catalog.find({script.name().keyspace, type.name});
    if (found == catalog.end() || !visited.insert(type.name).second) return;
    for (const cql::FieldDefinition& field : found->second.fields) Add(field.type, depth + 1);
    script.types.push_back(found->second);
  }

  void AddAll() {
    script.types.clear();
    for (const cql::ColumnDefinition& column : script.table.columns) Add(column.type);
    for (const cql::AlterTableStatement& alter : script.alterations)
      for (const cql::ColumnDefinition& column : alter.columns) Add(column.type);
  }
};

}  // namespace

base::Task<void> AddMissingTypes(base::FileSystem& fs, SourceTables* sources) {
  TypeCatalog catalog;
  for (auto& [name, table] : sources->tables) {
    for (const std::string& path : table.data_files) {
      // The conversion reports a file that cannot be opened.
      const auto reader = co_await SSTableReader::Open(fs, path);
      if (!reader.ok()) continue;
      CatalogTypesIn((*reader)->header(), &catalog);
      co_await NoteUnlistedColumns(fs, **reader, &table);
    }
  }
  TypeCatalog guessed = catalog;
  for (const auto& [name, table] : sources->tables) {
    for (const SchemaScript& script : table.scripts)
      for (const cql::CreateTypeStatement& type : script.types) {
        MergeType(type, &catalog[{script.name().keyspace, type.type.name}]);
        guessed.erase({script.name().keyspace, type.type.name});
      }
  }
  for (const auto& [name, type] : guessed)
    sources->notes.push_back(
        base::StrCat("no schema.cql defines the type ", name.first, ".", name.second,
                     ". Unless it exists, it is created as the SSTables have it, without later "
                     "changes. Compare it with DESCRIBE TYPE in the source cluster"));
  for (auto& [name, table] : sources->tables)
    for (SchemaScript& script : table.scripts) TypeOrdering{catalog, script}.AddAll();
}

}  // namespace tholos::migrate
