#include "storage/snapshot_definition.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::storage {
namespace {

// As far as stored keys depend on it: the columns may have other names now.
std::vector<std::string> KeyOf(const data::TableSchema& table) {
  std::vector<std::string> key;
  for (const data::ColumnSchema& column : table.columns) {
    if (!column.is_key()) continue;
    key.push_back(base::StrCat(column.kind == data::ColumnKind::kClustering ? "c " : "p ",
                               column.descending ? "desc " : "", column.type.name()));
  }
  return key;
}

}  // namespace

absl::StatusOr<std::string> EncodeDefinition(const data::Schema& schema,
                                             const data::TableId& table) {
  const auto definition = schema.FindTable(table);
  if (definition == nullptr) {
    return absl::NotFoundError(base::StrCat("no table with id ", table.ToString()));
  }
  THOLOS_ASSIGN_OR_RETURN(
      data::Schema alone,
      data::Schema().WithKeyspace(*schema.FindKeyspace(definition->keyspace), /*micros=*/1));
  THOLOS_ASSIGN_OR_RETURN(alone, alone.WithTable(*definition, /*micros=*/2));
  return alone.Encode();
}

absl::Status CheckDefinition(std::string_view encoded, const data::TableSchema& now) {
  THOLOS_ASSIGN_OR_RETURN(const data::Schema schema, data::Schema::Decode(encoded));
  const auto tables = schema.tables();
  if (tables.size() != 1) return absl::DataLossError("a snapshot's definition is of one table");
  const data::TableSchema& then = *tables.front();
  const auto differs = [&now](std::string_view what) {
    return absl::FailedPreconditionError(base::StrCat(
        "the snapshot was made of other columns than ", now.QualifiedName(), " has: ", what,
        ". Make the table by what DESCRIBE TABLE .. WITH INTERNALS said when it was made"));
  };
  if (KeyOf(then) != KeyOf(now)) return differs("another key");
  for (const data::ColumnSchema& column : then.columns) {
    if (column.is_key()) continue;
    const data::ColumnSchema* same = now.FindById(column.id);
    if (same == nullptr && then.declared_id() == now.declared_id()) continue;
    if (same == nullptr) return differs(base::StrCat("there is no ", column.name));
    if (same->name != column.name)
      return differs(base::StrCat("what was ", column.name, " is ", same->name));
    if (same->type.name() != column.type.name())
      return differs(base::StrCat(column.name, " was of type ", column.type.name()));
  }
  return absl::OkStatus();
}

}  // namespace tholos::storage
