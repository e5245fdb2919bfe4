#include "migrate/row_converter.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/status_macros.h"
#include "data/schema/compact.h"
#include "migrate/counted_shards.h"
#include "migrate/counter_context.h"
#include "migrate/cursor.h"

namespace tholos::migrate {
namespace {

using data::DataType;
using data::TypeId;

// Cassandra keeps a set inside another value in the order that the client sent. Here it is sorted.
absl::Status AssignValid(const DataType& type, std::string_view bytes, std::string* out) {
  out->assign(bytes);
  if (type.Validate(bytes).ok()) return absl::OkStatus();
  THOLOS_ASSIGN_OR_RETURN(*out, type.Normalize(std::move(*out)));
  return absl::OkStatus();
}

// Sets the path of `cell`, and returns the type of its value, or null if it has none.
absl::StatusOr<const DataType*> ConvertPath(const DataType& type, std::string_view path,
                                            data::Cell* cell) {
  const std::vector<DataType>& inner = type.arguments();
  if (type.id() == TypeId::kUdt) {
    const size_t field = Cursor(path).Fixed<uint16_t>();
    if (field >= inner.size()) return absl::DataLossError(base::StrCat("no field number ", field));
    cell->path = path;
    return &inner[field];
  }
  const DataType key_type = type.id() == TypeId::kList ? DataType(TypeId::kTimeuuid) : inner[0];
  THOLOS_RETURN_IF_ERROR(AssignValid(key_type, path, &cell->value));
  key_type.AppendComparable(cell->value, /*descending=*/false, &cell->path);
  return type.id() == TypeId::kSet ? nullptr : &inner.back();
}

absl::Status ConvertContents(const DataType& type, const EntryCell& source, data::Cell* cell) {
  if (source.path.has_value() != type.multi_cell())
    return absl::DataLossError("it is frozen in only one of the file and the table");
  const DataType* value_type = &type;
  cell->path.clear();
  if (source.path.has_value()) {
    THOLOS_ASSIGN_OR_RETURN(value_type, ConvertPath(type, *source.path, cell));
  }
  cell->value.clear();
  if (cell->tombstone || value_type == nullptr) return absl::OkStatus();
  return AssignValid(*value_type, source.value, &cell->value);
}

// The file has its columns in another order than that of their ids.
absl::Status SortByColumn(data::Row* row) {
  const auto key = [](const data::Cell& cell) { return std::tie(cell.column, cell.path); };
  std::ranges::sort(row->complex_deletions, {}, &data::ComplexDeletion::column);
  if (!std::ranges::is_sorted(row->cells, {}, key)) std::ranges::sort(row->cells, {}, key);
  if (std::ranges::adjacent_find(row->cells, {}, key) != row->cells.end() ||
      std::ranges::adjacent_find(row->complex_deletions, {}, &data::ComplexDeletion::column) !=
          row->complex_deletions.end())
    return absl::DataLossError("a row has the same cell twice");
  return absl::OkStatus();
}

}  // namespace

RowConverter::RowConverter(const Header& header, const data::TableSchema& table,
                           ColumnMapping mapping, int64_t import_seconds)
    : header_(header),
      table_(table),
      mapping_(std::move(mapping)),
      import_seconds_(import_seconds) {}

data::Deletion RowConverter::Renewed(data::Deletion deletion) const {
  if (!deletion.live()) deletion.local_seconds = std::max(deletion.local_seconds, import_seconds_);
  return deletion;
}

data::Liveness RowConverter::Renewed(data::Liveness liveness) const {
  if (liveness.empty()) return {};
  if (liveness.ttl_seconds == 0) return data::Liveness::At(liveness.timestamp);
  // A negative TTL marks a row that is dead.
  if (liveness.ttl_seconds < 0) return {liveness.timestamp, 1, import_seconds_};
  liveness.expires_at = std::max(liveness.expires_at, import_seconds_);
  return liveness;
}

absl::Status RowConverter::ConvertPartition(const Entry& entry,
                                            data::PartitionHeader* header) const {
  if (const auto key = data::DecodePartitionKey(table_, entry.key); !key.ok())
    return absl::InvalidArgumentError(key.status().message());
  header->key.key = entry.key;
  header->key.token = data::TokenOf(entry.key);
  header->deletion = Renewed(entry.deletion);
  header->static_row.reset();
  return absl::OkStatus();
}

absl::Status RowConverter::ConvertClustering(const Entry& entry, std::string* key) {
  key->clear();
  if (entry.clustering.empty()) return absl::OkStatus();
  if (entry.clustering.size() > table_.clustering_size())
    return absl::DataLossError("a row has a clustering key, but the table has none");
  components_.assign(entry.clustering.begin(), entry.clustering.end());
  THOLOS_ASSIGN_OR_RETURN(*key, data::EncodeClustering(table_, components_));
  return absl::OkStatus();
}

absl::Status RowConverter::ConvertMarker(const Entry& entry, data::DeletionChange* change) {
  THOLOS_RETURN_IF_ERROR(ConvertClustering(entry, &change->at));
  if (entry.after_prefix) change->at.push_back('\xFF');
  change->deletion = Renewed(entry.deletion);
  return absl::OkStatus();
}

absl::Status RowConverter::ConvertRow(const Entry& entry, data::Row* row) {
  invalid_values_.clear();
  if (!entry.shadowable_deletion.live())
    return absl::DataLossError("the file belongs to a materialized view");
  const bool is_static = entry.kind == Entry::Kind::kStaticRow;
  if (!is_static && entry.clustering.size() < header_.clustering.size() &&
      (entry.clustering.empty() || !data::IsCompact(table_)))
    return absl::DataLossError("a clustering key is incomplete, which needs COMPACT STORAGE");
  THOLOS_RETURN_IF_ERROR(ConvertClustering(entry, &row->clustering));
  row->liveness = is_static && !static_is_row() ? data::Liveness() : Renewed(entry.liveness);
  row->deletion = Renewed(entry.deletion);
  row->complex_deletions.clear();
  for (const auto& [index, deletion] : entry.complex_deletions) {
    const MappedColumn& column = mapping_.columns[index];
    if (column.target == nullptr || deletion.timestamp <= column.dropped_at) continue;
    THOLOS_RETURN_IF_ERROR(column.mismatch);
    row->complex_deletions.push_back({column.target->id, Renewed(deletion)});
  }
  cells_ = 0;
  for (const EntryCell& cell : entry.cells) {
    if (const absl::Status status = ConvertCell(cell, row); !status.ok()) {
      return absl::DataLossError(
          base::StrCat("column ", header_.columns[cell.column].name, ": ", status.message()));
    }
  }
  row->cells.resize(cells_);
  return SortByColumn(row);
}

data::Cell& RowConverter::NextCell(data::Row* row) {
  if (cells_ == row->cells.size()) row->cells.emplace_back();
  return row->cells[cells_++];
}

absl::Status RowConverter::ConvertCell(const EntryCell& source, data::Row* row) {
  // In a compact table of only key columns, this cell stands for the row.
  if (header_.columns[source.column].valueless) {
    if (source.tombstone) {
      row->deletion = data::Reconcile(
          row->deletion, Renewed(data::Deletion{source.timestamp, source.local_seconds}));
    } else {
      row->liveness =
          Renewed(data::Liveness{source.timestamp, source.ttl_seconds, source.local_seconds});
    }
    return absl::OkStatus();
  }
  const MappedColumn& column = mapping_.columns[source.column];
  if (column.target == nullptr || source.timestamp <= column.dropped_at) return absl::OkStatus();
  if (!column.mismatch.ok()) return column.mismatch;
  if (column.target->type.id() == TypeId::kCounter)
    return ConvertCounter(source, column.target->id, row);
  data::Cell& cell = NextCell(row);
  cell.column = column.target->id;
  cell.timestamp = source.timestamp;
  cell.ttl_seconds = source.tombstone ? 0 : source.ttl_seconds;
  cell.tombstone = source.tombstone || (cell.expiring() && source.local_seconds <= import_seconds_);
  cell.local_seconds = cell.tombstone || cell.expiring()
                           ? std::max(source.local_seconds, import_seconds_)
                           : data::kNoExpiry;
  absl::Status converted = ConvertContents(column.target->type, source, &cell);
  if (!absl::IsInvalidArgument(converted)) return converted;
  --cells_;
  invalid_values_.push_back(
      base::StrCat("column ", column.target->name, ": ", converted.message()));
  return absl::OkStatus();
}

absl::Status RowConverter::ConvertCounter(const EntryCell& source, data::ColumnId column,
                                          data::Row* row) {
  if (source.tombstone) {
    row->complex_deletions.push_back(
        {column, Renewed(data::Deletion{source.timestamp, source.local_seconds})});
    return absl::OkStatus();
  }
  const std::optional<CounterContext> context = ParseCounterContext(source.value);
  if (!context.has_value()) return absl::DataLossError("malformed counter");
  saw_local_shards_ = saw_local_shards_ || context->has_local_shards;
  // A counter without shards is 0, not null.
  if (context->shards.empty())
    NextCell(row) = data::EncodeCounterShard(column, {.clock = source.timestamp});
  for (const data::CounterShard& shard : context->shards) {
    if (shard.clock == data::kNoTimestamp || data::BirthOf(shard.host) != 0)
      return absl::DataLossError("malformed counter shard");
    NextCell(row) = CellOfShard(column, shard, source.timestamp);
  }
  return absl::OkStatus();
}

}  // namespace tholos::migrate
