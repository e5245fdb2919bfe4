#include <algorithm>

#include "data/schema/schema.h"

namespace tholos::data {
namespace {

bool HasId(const ColumnSchema& column) {
  return column.kind == ColumnKind::kStatic || column.kind == ColumnKind::kRegular;
}

// Every write asks, so this passes only the key columns, which come first.
size_t CountKeyColumns(const TableSchema& table, ColumnKind kind) {
  size_t count = 0;
  for (const ColumnSchema& column : table.columns) {
    if (HasId(column)) break;
    count += column.kind == kind ? 1 : 0;
  }
  return count;
}

}  // namespace

size_t TableSchema::partition_key_size() const {
  return CountKeyColumns(*this, ColumnKind::kPartitionKey);
}

size_t TableSchema::clustering_size() const {
  return CountKeyColumns(*this, ColumnKind::kClustering);
}

const ColumnSchema* TableSchema::Find(std::string_view column) const {
  for (const ColumnSchema& c : columns) {
    if (c.name == column) return &c;
  }
  return nullptr;
}

const ColumnSchema* TableSchema::FindById(ColumnId id) const {
  for (const ColumnSchema& c : columns) {
    if (HasId(c) && c.id == id) return &c;
  }
  return nullptr;
}

bool TableSchema::has_static() const {
  return std::ranges::count(columns, ColumnKind::kStatic, &ColumnSchema::kind) != 0;
}

}  // namespace tholos::data
