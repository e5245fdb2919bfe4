#include "replica/own_table.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/status_macros.h"
#include "data/codec.h"
#include "data/mutation_builder.h"
#include "data/pages.h"

namespace tholos::replica {
namespace {

constexpr uint32_t kPageRows = 1000;

data::ColumnId ValueColumn(const data::TableSchema& table) {
  const auto column = std::find_if(
      table.columns.begin(), table.columns.end(),
      [](const data::ColumnSchema& each) { return each.kind == data::ColumnKind::kRegular; });
  THOLOS_CHECK(column != table.columns.end()) << table.name << " has no column for a value";
  return column->id;
}

}  // namespace

OwnTable::OwnTable(storage::Engine& engine, const data::TableSchema& table)
    : engine_(engine), table_(table), column_(ValueColumn(table)) {}

base::Task<absl::Status> OwnTable::Put(Entry entry, base::Deadline deadline) {
  data::RowParts row;
  row.liveness = data::Liveness::At(entry.timestamp);
  row.cells.push_back({.column = column_, .timestamp = entry.timestamp, .value = entry.value});
  data::MutationBuilder builder;
  builder.AddRow({table_.id, entry.key}, "", row);
  return engine_.Apply(builder.Take(0).bytes, deadline);
}

base::Task<absl::Status> OwnTable::Remove(std::string key, data::Timestamp timestamp,
                                          int64_t now_seconds, base::Deadline deadline) {
  data::Mutation mutation{.table = table_.id,
                          .update = {.key = data::DecoratedKey::Of(std::move(key))}};
  mutation.update.deletion = {timestamp, now_seconds};
  return engine_.Apply(data::EncodeMutation(mutation), deadline);
}

base::Task<absl::Status> OwnTable::Visit(data::ReadCommand command,
                                         std::function<void(Entry)> visit,
                                         base::Deadline deadline) {
  for (data::Pages pages(engine_, std::move(command), deadline); pages.more();) {
    THOLOS_CO_ASSIGN_OR_RETURN(data::ReadResult page, co_await pages.Next());
    for (data::Partition& partition : page.partitions) {
      for (data::Row& row : partition.rows) {
        for (data::Cell& cell : row.cells) {
          if (cell.column != column_ || cell.tombstone) continue;
          visit({partition.key.key, std::move(cell.value), cell.timestamp});
        }
      }
    }
  }
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<std::optional<OwnTable::Entry>>> OwnTable::Get(std::string key,
                                                                         base::Deadline deadline) {
  std::optional<Entry> found;
  const auto take = [&found](Entry entry) { found = std::move(entry); };
  THOLOS_CO_RETURN_IF_ERROR(co_await Visit(
      {.table = table_.id, .key = data::DecoratedKey::Of(std::move(key))}, take, deadline));
  co_return found;
}

base::Task<absl::Status> OwnTable::ForEach(std::function<void(Entry)> visit) {
  return Visit({.table = table_.id, .row_limit = kPageRows}, std::move(visit),
               base::Deadline::Infinite());
}

base::Task<absl::Status> OwnTable::Clear() { return engine_.Truncate(table_.id, std::nullopt); }

}  // namespace tholos::replica
