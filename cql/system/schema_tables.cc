// The schema, in the tables and with the columns of Cassandra 5: drivers build their metadata from
// them. What the schema does not have (triggers, functions, ...) has its table all the same:
// drivers read all of them.
#include <utility>

#include "base/strings.h"
#include "coordinator/system_schema.h"
#include "cql/system/row_collector.h"
#include "cql/system_tables.h"
#include "data/counter.h"
#include "data/schema/compact.h"
#include "data/schema/indexes.h"
#include "data/schema/views.h"
#include "data/types/elements.h"
#include "data/types/type_parser.h"

namespace tholos::cql {
namespace {

using data::ColumnKind;

constexpr std::string_view kSchemaKeyspace = "system_schema";
constexpr std::string_view kVirtualKeyspace = "system_virtual_schema";
constexpr std::string_view kLocalStrategy = "org.apache.cassandra.locator.LocalStrategy";

std::string Text(std::string_view text) { return std::string(text); }
std::string IntValue(int64_t value) { return data::EncodeInt(static_cast<int32_t>(value)); }

// Keyspaces name their strategy with or without Cassandra's package; drivers expect it.
std::map<std::string, std::string> Replication(std::map<std::string, std::string> replication) {
  std::string& strategy = replication["class"];
  if (strategy.find('.') == std::string::npos) {
    strategy.insert(0, "org.apache.cassandra.locator.");
  }
  return replication;
}

void AddKeyspaces(const data::Schema& schema, const std::vector<SystemTablePtr>& system_tables,
                  RowCollector* out) {
  const auto add = [out](std::string_view name, bool durable,
                         const std::map<std::string, std::string>& replication) {
    out->Add({{"keyspace_name", Text(name)},
              {"durable_writes", data::EncodeBoolean(durable)},
              {"replication", RowCollector::TextMap(replication)}});
  };
  for (const SystemTablePtr& table : system_tables) {
    if (IsVirtualKeyspace(table->keyspace)) continue;
    add(table->keyspace, true, {{"class", Text(kLocalStrategy)}});
  }
  for (const data::KeyspaceSchema* keyspace : schema.keyspaces()) {
    add(keyspace->name, keyspace->durable_writes, Replication(keyspace->replication));
  }
}

std::string Extensions(const data::OptionMap& extensions) {
  const data::DataType type = data::ParseType("frozen<map<text, blob>>").value();
  std::vector<std::pair<std::string, std::string>> values;
  for (const auto& [name, hex] : extensions) {
    values.emplace_back(name, type.arguments()[1].FromText(hex).value_or(""));
  }
  return data::EncodeMap(type, {values.begin(), values.end()});
}

// As Cassandra has it, cdc, memtable and the two of backups are null at their defaults. The two
// chances mean nothing any more, but drivers written for Cassandra 3 read them.
RowCollector::Fields FieldsOfTable(const data::TableSchema& table) {
  const data::TableOptions& options = table.options;
  const data::TableOptions standard;
  RowCollector::Fields fields = {
      {"keyspace_name", table.keyspace},
      {"table_name", table.name},
      {"additional_write_policy", options.additional_write_policy},
      {"bloom_filter_fp_chance", data::EncodeDouble(options.bloom_filter_fp_chance)},
      {"caching", RowCollector::TextMap(options.caching)},
      {"comment", table.comment},
      {"compaction", RowCollector::TextMap(options.compaction)},
      {"compression", RowCollector::TextMap(options.compression)},
      {"crc_check_chance", data::EncodeDouble(options.crc_check_chance)},
      {"dclocal_read_repair_chance", data::EncodeDouble(0)},
      {"default_time_to_live", IntValue(table.default_ttl_seconds)},
      {"extensions", Extensions(data::ExtensionsOfUsers(table))},
      {"flags", data::IsCounterTable(table) ? RowCollector::TextSet({"compound", "counter"})
                                            : RowCollector::TextSet({"compound"})},
      {"gc_grace_seconds", IntValue(table.gc_grace_seconds)},
      {"id", Text(table.declared_id().AsBytes())},
      {"max_index_interval", IntValue(options.max_index_interval)},
      {"memtable_flush_period_in_ms", IntValue(options.memtable_flush_period_in_ms)},
      {"min_index_interval", IntValue(options.min_index_interval)},
      {"read_repair", options.read_repair},
      {"read_repair_chance", data::EncodeDouble(0)},
      {"speculative_retry", options.speculative_retry}};
  if (options.cdc) fields["cdc"] = data::EncodeBoolean(true);
  if (options.memtable != standard.memtable) fields["memtable"] = options.memtable;
  if (!options.allow_auto_snapshot) fields["allow_auto_snapshot"] = data::EncodeBoolean(false);
  if (!options.incremental_backups) fields["incremental_backups"] = data::EncodeBoolean(false);
  return fields;
}

void AddTable(const data::TableSchema& table, RowCollector* out) { out->Add(FieldsOfTable(table)); }

RowCollector::Fields FieldsOfView(const data::View& view) {
  RowCollector::Fields fields = FieldsOfTable(*view.shown);
  fields.erase("table_name");
  fields.erase("flags");
  fields["view_name"] = view.shown->name;
  fields["base_table_id"] = Text(view.table->declared_id().AsBytes());
  fields["base_table_name"] = view.table->name;
  fields["include_all_columns"] = data::EncodeBoolean(view.definition.selected.empty());
  fields["where_clause"] = data::WhereClauseOf(view);
  return fields;
}

std::string_view KindName(ColumnKind kind) {
  switch (kind) {
    case ColumnKind::kPartitionKey:
      return "partition_key";
    case ColumnKind::kClustering:
      return "clustering";
    case ColumnKind::kStatic:
      return "static";
    case ColumnKind::kRegular:
      return "regular";
  }
  return "";
}

void AddColumns(const data::TableSchema& table, RowCollector* out) {
  int64_t place = 0;
  for (const data::ColumnSchema& column : table.columns) {
    const bool clustering = column.kind == ColumnKind::kClustering;
    const int64_t first = clustering ? static_cast<int64_t>(table.partition_key_size()) : 0;
    const bool in_key = clustering || column.kind == ColumnKind::kPartitionKey;
    out->Add({{"keyspace_name", table.keyspace},
              {"table_name", table.name},
              {"column_name", column.name},
              {"clustering_order", !clustering         ? "none"
                                   : column.descending ? "desc"
                                                       : "asc"},
              {"column_name_bytes", column.name},
              {"kind", Text(KindName(column.kind))},
              {"position", IntValue(in_key ? place - first : -1)},
              {"type", Text(column.type.name())}});
    ++place;
  }
}

void AddDroppedColumns(const data::TableSchema& table, RowCollector* out) {
  for (const data::DroppedColumn& dropped : table.dropped_columns) {
    out->Add({{"keyspace_name", table.keyspace},
              {"table_name", table.name},
              {"column_name", dropped.name},
              {"dropped_time", data::EncodeBigint(dropped.dropped_micros / 1000)},
              {"kind", Text(KindName(dropped.kind))},
              {"type", Text(dropped.type.name())}});
  }
}

void AddIndexes(const data::TableSchema& table, RowCollector* out) {
  for (const data::IndexSchema& index : data::IndexesOf(table)) {
    std::map<std::string, std::string> options = index.options;
    options["target"] = data::TargetText(index);
    if (!index.class_name.empty()) options["class_name"] = index.class_name;
    out->Add({{"keyspace_name", table.keyspace},
              {"table_name", table.name},
              {"index_name", index.name},
              {"kind", index.class_name.empty() ? "COMPOSITES" : "CUSTOM"},
              {"options", RowCollector::TextMap(options)}});
  }
}

void AddType(const data::UserType& type, RowCollector* out) {
  std::vector<std::string_view> names;
  std::vector<std::string_view> types;
  for (size_t i = 0; i < type.field_names.size(); ++i) {
    names.push_back(type.field_names[i]);
    types.push_back(type.field_types[i].name());
  }
  out->Add({{"keyspace_name", type.keyspace},
            {"type_name", type.name},
            {"field_names", data::EncodeList(names)},
            {"field_types", data::EncodeList(types)}});
}

}  // namespace

std::vector<SystemTablePtr> SchemaTables() {
  const SystemKeys of_keyspace{.partition = 1};
  const SystemKeys of_table{.partition = 1, .clustering = 1};
  const SystemKeys in_table{.partition = 1, .clustering = 2};
  return {
      MakeSystemTable(kSchemaKeyspace, "keyspaces", Readers::kEveryRole, of_keyspace,
                      {{"keyspace_name", "text"},
                       {"durable_writes", "boolean"},
                       {"replication", "frozen<map<text, text>>"}}),
      MakeSystemTable(kSchemaKeyspace, "tables", Readers::kEveryRole, of_table,
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"additional_write_policy", "text"},
                       {"allow_auto_snapshot", "boolean"},
                       {"bloom_filter_fp_chance", "double"},
                       {"caching", "frozen<map<text, text>>"},
                       {"cdc", "boolean"},
                       {"comment", "text"},
                       {"compaction", "frozen<map<text, text>>"},
                       {"compression", "frozen<map<text, text>>"},
                       {"crc_check_chance", "double"},
                       {"dclocal_read_repair_chance", "double"},
                       {"default_time_to_live", "int"},
                       {"extensions", "frozen<map<text, blob>>"},
                       {"flags", "frozen<set<text>>"},
                       {"gc_grace_seconds", "int"},
                       {"id", "uuid"},
                       {"incremental_backups", "boolean"},
                       {"max_index_interval", "int"},
                       {"memtable", "text"},
                       {"memtable_flush_period_in_ms", "int"},
                       {"min_index_interval", "int"},
                       {"read_repair", "text"},
                       {"read_repair_chance", "double"},
                       {"speculative_retry", "text"}}),
      MakeSystemTable(kSchemaKeyspace, "columns", Readers::kEveryRole, in_table,
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"column_name", "text"},
                       {"clustering_order", "text"},
                       {"column_name_bytes", "blob"},
                       {"kind", "text"},
                       {"position", "int"},
                       {"type", "text"}}),
      MakeSystemTable(kSchemaKeyspace, "column_masks", Readers::kEveryRole, in_table,
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"column_name", "text"},
                       {"function_argument_nulls", "frozen<list<boolean>>"},
                       {"function_argument_types", "frozen<list<text>>"},
                       {"function_argument_values", "frozen<list<text>>"},
                       {"function_keyspace", "text"},
                       {"function_name", "text"}}),
      MakeSystemTable(kSchemaKeyspace, "dropped_columns", Readers::kEveryRole, in_table,
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"column_name", "text"},
                       {"dropped_time", "timestamp"},
                       {"kind", "text"},
                       {"type", "text"}}),
      MakeSystemTable(kSchemaKeyspace, "triggers", Readers::kEveryRole, in_table,
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"trigger_name", "text"},
                       {"options", "frozen<map<text, text>>"}}),
      MakeSystemTable(kSchemaKeyspace, "views", Readers::kEveryRole, of_table,
                      {{"keyspace_name", "text"},
                       {"view_name", "text"},
                       {"additional_write_policy", "text"},
                       {"allow_auto_snapshot", "boolean"},
                       {"base_table_id", "uuid"},
                       {"base_table_name", "text"},
                       {"bloom_filter_fp_chance", "double"},
                       {"caching", "frozen<map<text, text>>"},
                       {"cdc", "boolean"},
                       {"comment", "text"},
                       {"compaction", "frozen<map<text, text>>"},
                       {"compression", "frozen<map<text, text>>"},
                       {"crc_check_chance", "double"},
                       {"dclocal_read_repair_chance", "double"},
                       {"default_time_to_live", "int"},
                       {"extensions", "frozen<map<text, blob>>"},
                       {"gc_grace_seconds", "int"},
                       {"id", "uuid"},
                       {"include_all_columns", "boolean"},
                       {"incremental_backups", "boolean"},
                       {"max_index_interval", "int"},
                       {"memtable", "text"},
                       {"memtable_flush_period_in_ms", "int"},
                       {"min_index_interval", "int"},
                       {"read_repair", "text"},
                       {"read_repair_chance", "double"},
                       {"speculative_retry", "text"},
                       {"where_clause", "text"}}),
      MakeSystemTable(kSchemaKeyspace, "indexes", Readers::kEveryRole, in_table,
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"index_name", "text"},
                       {"kind", "text"},
                       {"options", "frozen<map<text, text>>"}}),
      MakeSystemTable(kSchemaKeyspace, "types", Readers::kEveryRole, of_table,
                      {{"keyspace_name", "text"},
                       {"type_name", "text"},
                       {"field_names", "frozen<list<text>>"},
                       {"field_types", "frozen<list<text>>"}}),
      MakeSystemTable(kSchemaKeyspace, "functions", Readers::kEveryRole, in_table,
                      {{"keyspace_name", "text"},
                       {"function_name", "text"},
                       {"argument_types", "frozen<list<text>>"},
                       {"argument_names", "frozen<list<text>>"},
                       {"body", "text"},
                       {"called_on_null_input", "boolean"},
                       {"language", "text"},
                       {"return_type", "text"}}),
      MakeSystemTable(kSchemaKeyspace, "aggregates", Readers::kEveryRole, in_table,
                      {{"keyspace_name", "text"},
                       {"aggregate_name", "text"},
                       {"argument_types", "frozen<list<text>>"},
                       {"final_func", "text"},
                       {"initcond", "text"},
                       {"return_type", "text"},
                       {"state_func", "text"},
                       {"state_type", "text"}}),
      MakeSystemTable(kVirtualKeyspace, "keyspaces", Readers::kEveryRole, of_keyspace,
                      {{"keyspace_name", "text"}}),
      MakeSystemTable(kVirtualKeyspace, "tables", Readers::kEveryRole, of_table,
                      {{"keyspace_name", "text"}, {"table_name", "text"}, {"comment", "text"}}),
      MakeSystemTable(kVirtualKeyspace, "columns", Readers::kEveryRole, in_table,
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"column_name", "text"},
                       {"clustering_order", "text"},
                       {"column_name_bytes", "blob"},
                       {"kind", "text"},
                       {"position", "int"},
                       {"type", "text"}}),
  };
}

namespace {

void AddVirtualRows(const std::vector<SystemTablePtr>& system_tables, RowCollector* out) {
  for (const SystemTablePtr& table : system_tables) {
    if (!IsVirtualKeyspace(table->keyspace)) continue;
    if (out->table().name == "keyspaces") out->Add({{"keyspace_name", table->keyspace}});
    if (out->table().name == "columns") AddColumns(*table, out);
    if (out->table().name != "tables") continue;
    out->Add({{"keyspace_name", table->keyspace},
              {"table_name", table->name},
              {"comment", table->comment}});
  }
}

// Each table and view has a group of rows. The groups refer to the arguments.
std::vector<RowCollector::Group> GroupsOfTables(const data::Schema& schema,
                                                const std::vector<SystemTablePtr>& system_tables,
                                                RowCollector* out) {
  using AddOfTable = void (*)(const data::TableSchema&, RowCollector*);
  const std::string& name = out->table().name;
  std::vector<RowCollector::Group> groups;
  const auto add_group = [&](const data::TableSchema& table, AddOfTable add) {
    groups.push_back({table.keyspace, table.name, [&table, add, out] { add(table, out); }});
  };
  for (const auto& [id, view] : schema.views()) {
    if (name == "columns") add_group(*view->shown, AddColumns);
    if (name != "views") continue;
    groups.push_back(
        {view->shown->keyspace, view->shown->name, [view, out] { out->Add(FieldsOfView(*view)); }});
  }
  const AddOfTable add = name == "tables"            ? AddTable
                         : name == "columns"         ? AddColumns
                         : name == "indexes"         ? AddIndexes
                         : name == "dropped_columns" ? AddDroppedColumns
                                                     : nullptr;
  if (add == nullptr) return groups;
  for (const SystemTablePtr& table : schema.tables()) {
    if (!coordinator::IsHiddenTable(table->name)) add_group(*table, add);
  }
  for (const SystemTablePtr& table : system_tables) {
    if (!IsVirtualKeyspace(table->keyspace)) add_group(*table, add);
  }
  return groups;
}

}  // namespace

base::Task<void> AddSchemaRows(data::Schema::Ptr schema, std::vector<SystemTablePtr> system_tables,
                               RowCollector* out) {
  const std::string& name = out->table().name;
  if (out->table().keyspace == kVirtualKeyspace) {
    AddVirtualRows(system_tables, out);
  } else if (name == "keyspaces") {
    AddKeyspaces(*schema, system_tables, out);
  } else if (name == "types") {
    for (const data::KeyspaceSchema* keyspace : schema->keyspaces()) {
      for (const auto& type : schema->types(keyspace->name)) AddType(*type, out);
    }
  } else {
    co_await out->AddGroups(GroupsOfTables(*schema, system_tables, out));
  }
}

}  // namespace tholos::cql
