#include "cql/system/index_tables.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "base/strings.h"
#include "coordinator/system_schema.h"
#include "data/schema/indexes.h"

namespace tholos::cql {
namespace {

constexpr std::string_view kIndexInfo = "IndexInfo";
constexpr std::string_view kSaiColumnIndexes = "sai_column_indexes";

bool IndexesText(const data::DataType& column, data::IndexTarget target) {
  const data::DataType* type = &column;
  if (target == data::IndexTarget::kKeys) type = &column.arguments().front();
  if (target == data::IndexTarget::kValues) type = &column.arguments().back();
  return type->id() == data::TypeId::kText || type->id() == data::TypeId::kAscii;
}

std::string AnalyzerText(const data::IndexSchema& index) {
  const bool folds_case = data::OptionIs(index, "case_sensitive", "false");
  const bool normalizes = data::OptionIs(index, "normalize", "true");
  const bool ascii = data::OptionIs(index, "ascii", "true");
  if (!folds_case && !normalizes && !ascii) return "NoOpAnalyzer";
  const auto word = [](bool value) { return value ? "true" : "false"; };
  return base::StrCat("NonTokenizingAnalyzer{caseSensitive=", word(!folds_case),
                      ", normalized=", word(normalizes), ", ascii=", word(ascii), "}");
}

RowCollector::Fields SaiFields(const data::TableSchema& table, const data::IndexSchema& index,
                               bool built) {
  return {
      {"keyspace_name", table.keyspace},
      {"index_name", index.name},
      {"analyzer", AnalyzerText(index)},
      {"column_name", index.column},
      {"is_building", data::EncodeBoolean(!built)},
      {"is_queryable", data::EncodeBoolean(built)},
      {"is_string", data::EncodeBoolean(IndexesText(table.Find(index.column)->type, index.target))},
      {"table_name", table.name}};
}

}  // namespace

std::vector<SystemTablePtr> IndexTables() {
  return {
      MakeSystemTable("system", kIndexInfo, Readers::kGranted, {.partition = 1, .clustering = 1},
                      {{"table_name", "text"}, {"index_name", "text"}, {"value", "blob"}}),
      MakeSystemTable("system_views", kSaiColumnIndexes, Readers::kGranted,
                      {.partition = 1, .clustering = 1},
                      {{"keyspace_name", "text"},
                       {"index_name", "text"},
                       {"analyzer", "text"},
                       {"column_name", "text"},
                       {"is_building", "boolean"},
                       {"is_queryable", "boolean"},
                       {"is_string", "boolean"},
                       {"table_name", "text"}},
                      "the state of storage-attached indexes")};
}

bool IsIndexTable(const data::TableSchema& table) {
  return table.name == kIndexInfo || table.name == kSaiColumnIndexes;
}

void AddIndexRows(const data::Schema& schema, const std::vector<coordinator::IndexName>& unbuilt,
                  RowCollector* out) {
  const bool index_info = out->table().name == kIndexInfo;
  for (const SystemTablePtr& table : schema.tables()) {
    if (coordinator::IsHiddenTable(table->name)) continue;
    for (const data::IndexSchema& index : data::IndexesOf(*table)) {
      const bool built = std::ranges::find(unbuilt, coordinator::IndexName{
                                                        table->id, index.name}) == unbuilt.end();
      // As in Cassandra, the column table_name of IndexInfo holds the keyspace's name.
      if (index_info && built)
        out->Add({{"table_name", table->keyspace}, {"index_name", index.name}});
      if (!index_info && data::IsStorageAttached(index)) out->Add(SaiFields(*table, index, built));
    }
  }
}

}  // namespace tholos::cql
