#include "data/schema/stored_tables.h"

#include "base/errors.h"
#include "base/strings.h"
#include "data/schema/views.h"

namespace tholos::data {

absl::StatusOr<std::vector<std::shared_ptr<const TableSchema>>> StoredTablesOf(
    const Schema& schema, std::string_view keyspace, std::string_view name) {
  const auto named = FindStored(schema, keyspace, name);
  if (named == nullptr)
    return base::InvalidRequest(base::StrCat("there is no table ", keyspace, ".", name));
  std::vector<std::shared_ptr<const TableSchema>> stored = {named};
  for (const ViewPtr& view : schema.ViewsOf(named->id)) stored.push_back(view->entries);
  return stored;
}

ViewPtr ViewOfEntries(const Schema& schema, const TableId& stored) {
  const TableSchema* entries = schema.PeekTable(stored);
  if (entries == nullptr || !IsEntriesName(entries->name)) return nullptr;
  for (const ViewPtr& view : schema.ViewsOf(ViewBuildOf(*entries).table))
    if (view->entries->id == stored) return view;
  return nullptr;
}

std::shared_ptr<const TableSchema> ShownTableOf(const Schema& schema, const TableId& stored) {
  const ViewPtr view = ViewOfEntries(schema, stored);
  return view != nullptr ? view->shown : schema.FindTable(stored);
}

std::shared_ptr<const TableSchema> BaseTableOf(const Schema& schema, const TableId& stored) {
  const ViewPtr view = ViewOfEntries(schema, stored);
  return view != nullptr ? view->table : schema.FindTable(stored);
}

}  // namespace tholos::data
