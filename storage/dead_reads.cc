#include "storage/dead_reads.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "data/codec.h"
#include "data/encoded_result.h"
#include "data/mutation_view.h"
#include "data/row_parts.h"
#include "data/row_state.h"

namespace tholos::storage {
namespace {

// A read passes a dead row in about 250 ns and a removed element of a live row in half of that. A compaction rewrites a byte in about 8.
constexpr uint64_t kDeadRowBytes = 32;
constexpr uint64_t kElementOfLiveRowBytes = 16;
constexpr uint64_t kElementOfDeadRowBytes = 8;
constexpr uint64_t kPartsBetweenInspections = 16384;
constexpr absl::Duration kInspectionInterval = absl::Seconds(1);

bool IsPurgeable(const data::Deletion& deletion, int64_t gc_before_seconds) {
  return !deletion.live() && deletion.local_seconds < gc_before_seconds;
}

// A live row has at most one tombstone for each simple column, however old the table is. Those are not counted.
uint64_t PurgeableBytesOf(const auto& row, int64_t gc_before_seconds) {
  bool all = (row.liveness.empty() || row.liveness.expires_at < gc_before_seconds) &&
             (row.deletion.live() || IsPurgeable(row.deletion, gc_before_seconds));
  for (const data::ComplexDeletion& each : row.complex_deletions)
    all &= IsPurgeable(each.deletion, gc_before_seconds);
  uint64_t elements = 0;
  for (const auto& cell : row.cells) {
    const bool purgeable = cell.local_seconds < gc_before_seconds;
    all &= purgeable;
    if (purgeable && !cell.path.empty()) ++elements;
  }
  return all ? kDeadRowBytes + (elements * kElementOfDeadRowBytes)
             : elements * kElementOfLiveRowBytes;
}

}  // namespace

uint64_t DeadReads::PartsOf(const data::EncodedResult& result) {
  return result.tombstones + result.dead_rows;
}

uint64_t DeadReads::PartsOf(const data::RowState& state, int64_t now_seconds) {
  uint64_t parts = 0;
  for (const auto* row : {&state.row, &state.static_row}) {
    if (!row->has_value()) continue;
    for (const data::Cell& cell : (*row)->cells) parts += cell.LiveAt(now_seconds) ? 0 : 1;
  }
  return parts;
}

uint64_t DeadReads::PartsOf(const PurgeableParts& parts) {
  uint64_t bytes = 0;
  for (const auto& [shard, demand] : parts.demands()) bytes += demand.bytes;
  return bytes / kDeadRowBytes;
}

bool DeadReads::Count(uint64_t parts, base::MonotonicTime now) {
  parts_ += parts;
  if (parts_ < kPartsBetweenInspections || now < next_inspection_) return false;
  next_inspection_ = now + kInspectionInterval;
  reads_in_sample_ = static_cast<double>(std::exchange(parts_, 0)) / static_cast<double>(parts);
  return true;
}

PurgeDemands DeadReads::Extrapolate(const PurgeableParts& inspected) const {
  PurgeDemands demands = inspected.demands();
  for (auto& [shard, demand] : demands)
    demand.bytes = static_cast<uint64_t>(static_cast<double>(demand.bytes) * reads_in_sample_);
  return demands;
}

void PurgeableParts::Charge(const data::DecoratedKey& key, uint64_t bytes) {
  if (bytes == 0) return;
  const auto [found, is_first] = demands_.try_emplace(sharding_.ShardOf(key.token));
  PurgeDemand& demand = found->second;
  demand.bytes += bytes;
  demand.tokens = {is_first ? key.token : demand.tokens.first, key.token};
  if (is_first || (!demand.keys.empty() && demand.keys.back() != key)) demand.keys.push_back(key);
  if (demand.keys.size() > PurgeDemand::kKeysMax) demand.keys.clear();
}

void PurgeableParts::Add(const data::DecoratedKey& key, const data::Row& row) {
  Charge(key, PurgeableBytesOf(row, gc_before_seconds_));
}

void PurgeableParts::Add(const data::DecoratedKey& key, const data::Deletion& deletion) {
  if (IsPurgeable(deletion, gc_before_seconds_)) Charge(key, kDeadRowBytes);
}

void PurgeableParts::Add(const data::EncodedResult& result) {
  data::Partition head;
  data::RowParts row;
  for (base::Reader in(result.partitions.view()); !in.AtEnd();) {
    const size_t rows = data::DecodePartitionHead(&in, &head);
    THOLOS_CHECK(in.ok()) << "a partition that was checked";
    Add(head.key, head.deletion);
    if (head.static_row.has_value()) Add(head.key, *head.static_row);
    for (const data::RangeTombstone& range : head.range_tombstones) Add(head.key, range.deletion);
    for (size_t i = 0; i < rows; ++i) {
      in.Bytes();
      const data::RowView view = data::TakeRowBodyView(&in);
      if (view.min_local_seconds >= gc_before_seconds_) continue;
      data::ViewRowBody(view.body, &row);
      Charge(head.key, PurgeableBytesOf(row, gc_before_seconds_));
    }
  }
}

}  // namespace tholos::storage
