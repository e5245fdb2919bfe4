#include "migrate/missing_types.h"

#include <map>
#include <set>
#include <utility>

#include "cql/parser.h"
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
  for (const auto& [name, table] : sources->tables) {
    for (const std::string& path : table.data_files) {
      // The conversion reports a file that cannot be opened.
      const auto reader = co_await SSTableReader::Open(fs, path);
      if (reader.ok()) CatalogTypesIn((*reader)->header(), &catalog);
    }
  }
  for (const auto& [name, table] : sources->tables) {
    for (const SchemaScript& script : table.scripts)
      for (const cql::CreateTypeStatement& type : script.types)
        catalog[{script.name().keyspace, type.type.name}] = type;
  }
  for (auto& [name, table] : sources->tables)
    for (SchemaScript& script : table.scripts) TypeOrdering{catalog, script}.AddAll();
}

}  // namespace tholos::migrate
