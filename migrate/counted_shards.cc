#include "migrate/counted_shards.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "base/coding.h"
#include "base/status_macros.h"
#include "data/source.h"
#include "migrate/cursor.h"
#include "sstable/json_dump.h"

namespace tholos::migrate {
namespace {

constexpr int64_t kCountedClockMax = int64_t{1} << 40;  // As microseconds, this is in January 1970.
constexpr size_t kShardHostBytes = 16;

base::Task<absl::Status> MergeCounterPartition(data::PartitionSource& source, RunWriter& writer) {
  using data::Item;
  data::PartitionHeader header = source.partition();
  if (header.static_row.has_value()) SettleShards(header.deletion, &*header.static_row);
  THOLOS_CO_RETURN_IF_ERROR(co_await writer.AddPartition(header));
  for (data::Deletion range;;) {
    THOLOS_CO_ASSIGN_OR_RETURN(const Item item, co_await source.NextItem());
    if (item == Item::kEnd) co_return absl::OkStatus();
    if (item == Item::kRow) {
      SettleShards(data::Reconcile(header.deletion, range), &source.row());
      THOLOS_CO_RETURN_IF_ERROR(co_await writer.AddRow(source.row()));
    } else {
      range = source.change().deletion;
      THOLOS_CO_RETURN_IF_ERROR(co_await writer.AddChange(source.change()));
    }
  }
}

}  // namespace

data::Cell CellOfShard(data::ColumnId column, const data::CounterShard& shard,
                       data::Timestamp cell_timestamp) {
  data::Cell cell = data::EncodeCounterShard(column, shard);
  if (shard.clock <= 0 || shard.clock >= kCountedClockMax) return cell;
  base::PutBigEndian64(&cell.path, static_cast<uint64_t>(shard.clock));
  cell.timestamp = cell_timestamp;
  return cell;
}

void SettleShards(data::Deletion covering, data::Row* row) {
  const data::Timestamp floor =
      std::clamp<int64_t>(data::Reconcile(covering, row->deletion).timestamp, 0,
                          std::numeric_limits<int64_t>::max() - kCountedClockMax);
  std::vector<data::Cell> shards;
  for (data::Cell& cell : row->cells) {
    if (cell.path.size() > kShardHostBytes) {
      // In the source, the deletion of a counter's column wins over all its values.
      if (std::ranges::count(row->complex_deletions, cell.column, &data::ComplexDeletion::column) >
          0)
        continue;
      cell.timestamp =
          floor +
          static_cast<int64_t>(
              Cursor(std::string_view(cell.path).substr(kShardHostBytes)).Fixed<uint64_t>());
      cell.path.resize(kShardHostBytes);
    }
    if (shards.empty() || shards.back().column != cell.column || shards.back().path != cell.path) {
      shards.push_back(std::move(cell));
    } else if (cell.timestamp > shards.back().timestamp) {
      shards.back() = std::move(cell);
    }
  }
  row->cells = std::move(shards);
}

base::Task<absl::Status> MergeCounterFiles(base::FileSystem& fs, std::vector<std::string> paths,
                                           RunWriter& writer) {
  std::vector<std::unique_ptr<data::PartitionSource>> sources;
  for (const std::string& path : paths) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto table, co_await sstable::OpenFile(fs, path));
    sources.push_back(table->NewSource(data::Selection::Everything()));
  }
  const auto merged = data::MergeSources(std::move(sources), /*reversed=*/false);
  while (true) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool more, co_await merged->NextPartition());
    if (!more) co_return absl::OkStatus();
    THOLOS_CO_RETURN_IF_ERROR(co_await MergeCounterPartition(*merged, writer));
  }
}

}  // namespace tholos::migrate
