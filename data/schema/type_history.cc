#include "data/schema/type_history.h"

#include <algorithm>

#include "data/schema/views.h"

namespace tholos::data {
namespace {

enum class FieldNames : uint8_t { kCompared, kIgnored };

// Whether a value that a client has encoded as `old` means the same as `type`.
bool TakesValuesOf(const DataType& type, const DataType& old, FieldNames names) {
  if (type.id() == TypeId::kText && old.id() == TypeId::kAscii) return true;
  if (type.id() == TypeId::kUuid && old.id() == TypeId::kTimeuuid) return true;
  if (type.id() != old.id()) return false;
  if (type.is_simple()) return true;
  if (type.arguments().size() < old.arguments().size()) return false;
  if (type.id() == TypeId::kVector && type.dimension() != old.dimension()) return false;
  for (size_t i = 0; i < old.arguments().size(); ++i) {
    if (!TakesValuesOf(type.arguments()[i], old.arguments()[i], names)) return false;
    if (names == FieldNames::kCompared && type.id() == TypeId::kUdt &&
        type.user_type().field_names[i] != old.user_type().field_names[i])
      return false;
  }
  return true;
}

// The columns of `table` that are not the same ones in `other`. ALTER TYPE may have added or renamed fields of those that are.
std::vector<const ColumnSchema*> ColumnsOnlyIn(const TableSchema* table, const TableSchema* other) {
  std::vector<const ColumnSchema*> columns;
  if (table == nullptr) return columns;
  const bool same_table = other != nullptr && other->declared_id() == table->declared_id();
  if (same_table && table->columns == other->columns) return columns;
  for (const ColumnSchema& column : table->columns) {
    const ColumnSchema* same = same_table ? other->Find(column.name) : nullptr;
    if (same == nullptr || (!TakesValuesOf(same->type, column.type, FieldNames::kIgnored) &&
                            !TakesValuesOf(column.type, same->type, FieldNames::kIgnored)))
      columns.push_back(&column);
  }
  return columns;
}

std::vector<std::shared_ptr<const TableSchema>> TablesAndViewsOf(const Schema& schema) {
  auto tables = schema.tables();
  for (const auto& [id, view] : schema.views()) tables.push_back(view->shown);
  return tables;
}

}  // namespace

TypeHistory::Ptr TypeHistory::Next(const Ptr& history, const Schema& before, const Schema& after,
                                   uint64_t epoch) {
  std::map<TableName, Change> changes;
  for (const auto& table : TablesAndViewsOf(before))
    changes[{table->keyspace, table->name}].before = table.get();
  for (const auto& table : TablesAndViewsOf(after))
    changes[{table->keyspace, table->name}].after = table.get();
  std::erase_if(changes, [&history](const auto& each) {
    const auto& [name, change] = each;
    return change.before == change.after || ((history == nullptr || !history->Has(name)) &&
                                             ColumnsOnlyIn(change.before, change.after).empty());
  });
  if (changes.empty()) return history;
  auto next = std::make_shared<TypeHistory>(history == nullptr ? TypeHistory() : *history);
  for (const auto& [name, change] : changes) {
    Table& table = next->tables_[name];
    table.dropped_epoch = change.after == nullptr ? epoch : 0;
    Record(change, &table);
    if (table.columns.empty()) next->tables_.erase(name);
  }
  next->ForgetOldest();
  return next->tables_.empty() ? nullptr : next;
}

void TypeHistory::Record(const Change& change, Table* table) {
  for (const ColumnSchema* dropped : ColumnsOnlyIn(change.before, change.after)) {
    Column& column =
        table->columns.try_emplace(dropped->name, Column{{dropped->type}}).first->second;
    column.types[column.revision] = dropped->type;
  }
  for (const ColumnSchema* added : ColumnsOnlyIn(change.after, change.before)) {
    const auto known = table->columns.find(added->name);
    if (known == table->columns.end()) continue;
    auto& [types, revision] = known->second;
    const auto fits = [added](const DataType& old) {
      return TakesValuesOf(added->type, old, FieldNames::kCompared);
    };
    if (!fits(types[revision]))
      revision = static_cast<size_t>(std::ranges::find_if(types, fits) - types.begin());
    if (revision == types.size()) types.push_back(added->type);
    if (types.size() == 1) table->columns.erase(known);
  }
}

// The tables of the latest drop stay, however many there are.
void TypeHistory::ForgetOldest() {
  std::map<uint64_t, size_t, std::greater<>> columns_by_epoch;
  for (const auto& [name, table] : tables_)
    columns_by_epoch[table.dropped_epoch] += table.columns.size();
  size_t kept = 0;
  for (const auto& [epoch, columns] : columns_by_epoch) {
    if (kept > 0 && kept + columns > kForgottenBeyondColumns) {
      std::erase_if(tables_, [last = epoch](const auto& each) {
        return each.second.dropped_epoch != 0 && each.second.dropped_epoch <= last;
      });
      return;
    }
    kept += columns;
  }
}

size_t TypeHistory::RevisionOf(const TableName& table, const std::string& column) const {
  const auto known = tables_.find(table);
  if (known == tables_.end() || !known->second.columns.contains(column)) return 0;
  return known->second.columns.at(column).revision;
}

void TypeHistory::AppendTo(std::string* out) const {
  base::PutVarint(out, tables_.size());
  for (const auto& [table_name, table] : tables_) {
    base::PutBytes(out, table_name.first);
    base::PutBytes(out, table_name.second);
    base::PutVarint(out, table.dropped_epoch);
    base::PutVarint(out, table.columns.size());
    for (const auto& [name, column] : table.columns) {
      base::PutBytes(out, name);
      base::PutVarint(out, column.revision);
      base::PutVarint(out, column.types.size());
      for (const DataType& type : column.types) type.AppendTo(out);
    }
  }
}

TypeHistory::Ptr TypeHistory::TakeFrom(base::Reader* in) {
  constexpr size_t kEntryBytesMin = 4;
  auto history = std::make_shared<TypeHistory>();
  for (size_t tables = in->Count(kEntryBytesMin); tables > 0 && in->ok(); --tables) {
    Table& table = history->tables_[TableName{in->Bytes(), in->Bytes()}];
    table.dropped_epoch = in->Varint();
    for (size_t columns = in->Count(kEntryBytesMin); columns > 0 && in->ok(); --columns) {
      Column& column = table.columns[std::string(in->Bytes())];
      column.revision = in->Varint();
      for (size_t types = in->Count(1); types > 0 && in->ok(); --types)
        column.types.push_back(DataType::TakeFrom(in));
      if (column.revision >= column.types.size()) in->Fail();
    }
  }
  return history->tables_.empty() ? nullptr : history;
}

}  // namespace tholos::data
