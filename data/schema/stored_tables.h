// What is stored for a name that an operator gives, and the name under which stored data is shown.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "data/schema/schema.h"

namespace tholos::data {

// For a table, it is the table and then the entries of its views. For a view, it is its entries. kInvalid: there is neither.
absl::StatusOr<std::vector<std::shared_ptr<const TableSchema>>> StoredTablesOf(
    const Schema& schema, std::string_view keyspace, std::string_view name);

// Null if `stored` is not the table of entries of a view.
ViewPtr ViewOfEntries(const Schema& schema, const TableId& stored);
// The table itself, or for entries their view. Null if it was dropped.
std::shared_ptr<const TableSchema> ShownTableOf(const Schema& schema, const TableId& stored);
// The table itself, or for entries the table of their view. Null if it was dropped.
std::shared_ptr<const TableSchema> BaseTableOf(const Schema& schema, const TableId& stored);

}  // namespace tholos::data
