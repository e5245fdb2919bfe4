#include "sstable/statistics.h"

#include <algorithm>

#include "base/coding.h"
#include "data/row_parts.h"

namespace tholos::sstable {
namespace {

constexpr uint8_t kVersion = 4;
constexpr uint8_t kVersionWithoutExpiry = 3;
constexpr uint8_t kVersionWithoutBounds = 2;
constexpr uint8_t kVersionWithoutSizes = 1;

void PutKey(const data::DecoratedKey& key, std::string* out) {
  base::PutFixed64(out, static_cast<uint64_t>(key.token));
  base::PutBytes(out, key.key);
}

data::DecoratedKey TakeKey(base::Reader* in) {
  data::DecoratedKey key;
  key.token = static_cast<int64_t>(in->Fixed64());
  key.key = in->Bytes();
  return key;
}

}  // namespace

template <typename AnyRow>
void TableStatistics::AddContents(const AnyRow& row) {
  AddDeletion(row.deletion);
  if (!row.liveness.empty()) {
    AddThing(row.liveness.timestamp, row.liveness.expires_at);
  }
  for (const data::ComplexDeletion& each : row.complex_deletions) AddDeletion(each.deletion);
  cells += row.cells.size();
  const auto times_of = [](const auto& cell) {
    return std::pair(cell.timestamp,
                     cell.tombstone || cell.expiring() ? cell.local_seconds : data::kNoExpiry);
  };
  // Cells that were written together are counted together.
  uint64_t alike = 0;
  for (auto cell = row.cells.begin(); cell != row.cells.end(); ++cell) {
    if (cell->tombstone) ++tombstones;
    ++alike;
    const auto times = times_of(*cell);
    if (cell + 1 == row.cells.end() || times_of(cell[1]) != times)
      AddThing(times.first, times.second, std::exchange(alike, 0));
  }
}

void TableStatistics::Add(const data::PartitionHeader& partition) {
  EndPartition();
  if (partitions == 0) first_key = partition.key;
  last_key = partition.key;
  ++partitions;
  AddDeletion(partition.deletion);
  if (partition.static_row.has_value()) AddContents(*partition.static_row);
  if (bounds.has_value())
    bounds->has_headers |= !partition.deletion.live() || partition.static_row.has_value();
}

void TableStatistics::EndPartition() {
  if (open_bytes > 0) {
    partition_bytes.Add(open_bytes);
    partition_cells.Add(cells - cells_before);
  }
  open_bytes = 0;
  cells_before = cells;
}

void TableStatistics::Add(const data::Row& row) {
  ++rows;
  AddContents(row);
}

void TableStatistics::Add(const data::RowView& row) {
  ++rows;
  if (!row.timeless) {
    data::RowParts parts;
    if (row.cells_follow_liveness) {
      data::ViewRowHead(row.body, &parts);
      const data::Liveness liveness = std::exchange(parts.liveness, {});
      AddThing(liveness.timestamp, liveness.expires_at, 1 + row.cells);
      cells += row.cells;
    } else {
      data::ViewRowBody(row.body, &parts);
    }
    return AddContents(parts);
  }
  cells += row.cells;
  min_timestamp = std::min(min_timestamp, row.min_timestamp);
  max_timestamp = std::max(max_timestamp, row.max_timestamp);
  max_local_deletion_seconds = data::kNoExpiry;
}

void TableStatistics::AddRange(const data::Deletion& deletion) {
  if (!deletion.live()) ++range_tombstones;
  AddDeletion(deletion);
}

void TableStatistics::AddDeletion(const data::Deletion& deletion) {
  if (deletion.live()) return;
  ++tombstones;
  AddThing(deletion.timestamp, deletion.local_seconds);
}

void TableStatistics::AddThing(data::Timestamp timestamp, int64_t local_seconds, uint64_t count) {
  min_timestamp = std::min(min_timestamp, timestamp);
  max_timestamp = std::max(max_timestamp, timestamp);
  min_local_deletion_seconds = std::min(min_local_deletion_seconds, local_seconds);
  max_local_deletion_seconds = std::max(max_local_deletion_seconds, local_seconds);
  if (local_seconds != data::kNoExpiry) drop_times.Add(local_seconds, count);
}

std::string EncodeStatistics(const TableStatistics& statistics) {
  std::string out;
  base::PutU8(&out, !statistics.bounds.has_value()         ? kVersionWithoutBounds
                    : statistics.merged_expiry.has_value() ? kVersion
                                                           : kVersionWithoutExpiry);
  base::PutVarint(&out, statistics.partitions);
  base::PutVarint(&out, statistics.rows);
  base::PutVarint(&out, statistics.cells);
  base::PutVarint(&out, statistics.tombstones);
  base::PutVarint(&out, statistics.range_tombstones);
  base::PutSignedVarint(&out, statistics.min_timestamp);
  base::PutSignedVarint(&out, statistics.max_timestamp);
  base::PutSignedVarint(&out, statistics.min_local_deletion_seconds);
  base::PutSignedVarint(&out, statistics.max_local_deletion_seconds);
  statistics.drop_times.EncodeTo(&out);
  base::PutVarint(&out, statistics.raw_data_bytes);
  PutKey(statistics.first_key, &out);
  PutKey(statistics.last_key, &out);
  statistics.partition_bytes.EncodeTo(&out);
  statistics.partition_cells.EncodeTo(&out);
  if (!statistics.bounds.has_value()) return out;
  statistics.bounds->EncodeTo(&out);
  if (statistics.merged_expiry.has_value()) base::PutSignedVarint(&out, *statistics.merged_expiry);
  return out;
}

absl::StatusOr<TableStatistics> DecodeStatistics(std::string_view bytes) {
  base::Reader in(bytes);
  TableStatistics statistics;
  const uint8_t version = in.U8();
  if (version < kVersionWithoutSizes || version > kVersion) in.Fail();
  statistics.partitions = in.Varint();
  statistics.rows = in.Varint();
  statistics.cells = in.Varint();
  statistics.tombstones = in.Varint();
  statistics.range_tombstones = in.Varint();
  statistics.min_timestamp = in.SignedVarint();
  statistics.max_timestamp = in.SignedVarint();
  statistics.min_local_deletion_seconds = in.SignedVarint();
  statistics.max_local_deletion_seconds = in.SignedVarint();
  statistics.drop_times = DropTimes::TakeFrom(&in);
  statistics.raw_data_bytes = in.Varint();
  statistics.first_key = TakeKey(&in);
  statistics.last_key = TakeKey(&in);
  if (version != kVersionWithoutSizes) {
    statistics.partition_bytes = SizeHistogram::TakeFrom(&in);
    statistics.partition_cells = SizeHistogram::TakeFrom(&in);
  }
  if (version >= kVersionWithoutExpiry) statistics.bounds = ClusteringBounds::TakeFrom(&in);
  if (version == kVersion) statistics.merged_expiry = in.SignedVarint();
  if (!in.AtEnd()) in.Fail();
  if (!in.ok()) return in.status("statistics");
  return statistics;
}

}  // namespace tholos::sstable
