#include "coordinator/count/increments.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <set>

#include "absl/container/inlined_vector.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "data/counter.h"
#include "data/range_tombstones.h"

namespace tholos::coordinator {
namespace {

// As the bytes of a counter wrap around.
int64_t Sum(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) + static_cast<uint64_t>(b));
}

absl::Status CheckSum(int64_t count, int64_t delta) {
  int64_t sum = 0;
  if (!__builtin_add_overflow(count, delta, &sum)) return absl::OkStatus();
  return base::InvalidRequest("the counter would overflow its 64 bits; nothing was counted");
}

// Moves the cells to be counted from `row` to the row that is returned.
data::Row TakeUncounted(data::Row* row) {
  data::Row counted{.clustering = row->clustering};
  const auto others =
      std::stable_partition(row->cells.begin(), row->cells.end(), data::IsIncrement);
  counted.cells.assign(std::make_move_iterator(row->cells.begin()),
                       std::make_move_iterator(others));
  row->cells.erase(row->cells.begin(), others);
  return counted;
}

absl::StatusOr<data::CounterShard> NextShardOf(const data::Row& row, data::ColumnId column,
                                               const data::Deletion& covering,
                                               const ShardOwner& owner, int64_t delta,
                                               const ShardClock& clock) {
  const std::span<const data::Cell> cells = row.CellsOf(column);
  THOLOS_ASSIGN_OR_RETURN(const std::optional<int64_t> shown, data::CounterValue(cells));
  THOLOS_RETURN_IF_ERROR(CheckSum(shown.value_or(0), delta));
  // A fold that arrived before its cut has replaced the owner's shard, which must not be continued.
  const data::Timestamp birth = std::max(owner.birth, Sum(data::FoldedCut(cells), 1));
  data::Timestamp least = clock.only_replica ? clock.now : std::max(clock.now, birth);
  if (clock.only_replica) {
    for (const data::Cell& cell : cells) least = std::max(least, Sum(cell.timestamp, 1));
  }
  return data::NextShard(row, column, covering, data::ShardHost(owner.id, birth), delta, least);
}

// A host id keeps these bytes of its owner's (data::ShardHost).
constexpr size_t kInstanceBytes = 6;

size_t CountInstances(const std::vector<data::CounterShard>& shards) {
  std::set<uint64_t> instances;
  for (const data::CounterShard& shard : shards) {
    uint64_t instance = 0;
    for (size_t i = 0; i < kInstanceBytes; ++i)
      instance |= uint64_t{shard.host.bytes[i]} << (8 * i);
    if (shard.host == data::ShardHost(OwnerIdOfInstance(instance), data::BirthOf(shard.host)))
      instances.insert(instance);
  }
  return instances.size();
}

// Returns the least cut that relieves the counter of `written`, or kNoTimestamp if it needs no fold
// or cannot get one yet. `deleted` is the timestamp of the newest deletion over `row`.
absl::StatusOr<data::Timestamp> CutToRelieve(const data::Row& row, const data::Cell& written,
                                             data::Timestamp deleted, size_t replicas) {
  const std::span<const data::Cell> cells = row.CellsOf(written.column);
  if (cells.size() < replicas) return data::kNoTimestamp;
  THOLOS_ASSIGN_OR_RETURN(std::vector<data::CounterShard> shards, data::UnfoldedShards(cells));
  THOLOS_ASSIGN_OR_RETURN(const data::CounterShard next, data::DecodeCounterShard(written));
  std::erase_if(shards, [&](const data::CounterShard& each) { return each.host == next.host; });
  shards.push_back(next);
  const size_t allowed = replicas + CountInstances(shards);
  if (shards.size() <= allowed) return data::kNoTimestamp;
  std::ranges::sort(shards, std::greater<>(),
                    [](const data::CounterShard& each) { return data::BirthOf(each.host); });
  const data::Timestamp cut =
      std::max({data::BirthOf(shards[allowed].host), deleted,
                row.ComplexDeletionOf(written.column).timestamp, data::Timestamp{1}});
  return cut < next.clock ? cut : data::kNoTimestamp;
}

}  // namespace

// The mark tells it from the id of a node, whose byte 8 is never zero.
base::Uuid OwnerIdOfInstance(uint64_t instance) {
  base::Uuid id;
  for (size_t i = 0; i < kInstanceBytes; ++i)
    id.bytes[i] = static_cast<uint8_t>(instance >> (8 * i));
  if (instance != 0) id.bytes[7] = 0xDC;
  return id;
}

CountedParts SplitCounted(data::Mutation mutation) {
  CountedParts parts{.increments = {.table = mutation.table, .update = {}},
                     .others = std::move(mutation)};
  data::Partition& others = parts.others.update;
  data::Partition& increments = parts.increments.update;
  increments.key = others.key;
  if (others.static_row) {
    data::Row counted = TakeUncounted(&*others.static_row);
    if (!counted.IsEmpty()) increments.static_row = std::move(counted);
    if (others.static_row->IsEmpty()) others.static_row.reset();
  }
  for (data::Row& row : others.rows) {
    data::Row counted = TakeUncounted(&row);
    if (!counted.IsEmpty()) increments.rows.push_back(std::move(counted));
  }
  std::erase_if(others.rows, [](const data::Row& row) { return row.IsEmpty(); });
  return parts;
}

// All of it or nothing: others may wait for the sums already.
absl::Status Increments::Add(const data::Partition& update) {
  struct One {
    std::optional<std::string> clustering;
    data::ColumnId column;
    int64_t delta;
  };
  absl::InlinedVector<One, 2> all;
  const auto take = [&all](const std::optional<std::string>& clustering,
                           const data::Row& row) -> absl::Status {
    for (const data::Cell& cell : row.cells) {
      if (!data::IsIncrement(cell)) return absl::DataLossError("a cell that is no increment");
      THOLOS_ASSIGN_OR_RETURN(const int64_t delta, data::DecodeIncrement(cell));
      all.push_back({clustering, cell.column, delta});
    }
    return absl::OkStatus();
  };
  if (update.static_row) THOLOS_RETURN_IF_ERROR(take(std::nullopt, *update.static_row));
  for (const data::Row& row : update.rows) THOLOS_RETURN_IF_ERROR(take(row.clustering, row));
  // The increments of one counter follow each other.
  for (size_t i = 0; i < all.size(); ++i) {
    One& one = all[i];
    int64_t before = 0;
    if (i > 0 && all[i - 1].column == one.column && all[i - 1].clustering == one.clustering) {
      before = all[i - 1].delta;
    } else if (const auto sum = sums_.find({one.clustering, one.column}); sum != sums_.end()) {
      before = sum->second;
    }
    THOLOS_RETURN_IF_ERROR(CheckSum(before, one.delta));
    one.delta += before;
  }
  for (One& one : all) sums_[{std::move(one.clustering), one.column}] = one.delta;
  return absl::OkStatus();
}

data::ReadCommand Increments::Read(int64_t now_seconds) const {
  data::ReadCommand command;
  command.table = table_;
  command.key = key_;
  command.now_seconds = now_seconds;
  command.bytes_limit = std::numeric_limits<uint64_t>::max();
  for (const auto& [place, sum] : sums_) {
    const std::optional<std::string>& row = place.first;
    if (!row || (!command.slices.empty() && command.slices.back().lower == *row)) continue;
    command.slices.push_back({*row, data::Behind(*row)});
  }
  // The static row comes with any read; this one is of no other row.
  if (command.slices.empty()) command.slices.push_back({"", data::Behind("")});
  command.row_limit = static_cast<uint32_t>(command.slices.size()) + 1;
  return command;
}

absl::StatusOr<data::Mutation> Increments::Count(const data::Partition& before,
                                                 const ShardOwner& owner,
                                                 const ShardClock& clock) const {
  data::Mutation mutation{.table = table_, .update = {.key = key_}};
  data::RangeLookup ranges(before.range_tombstones);
  auto next = before.rows.begin();
  data::Row nothing;
  const data::Row* row = nullptr;  // as it was
  data::Row* into = nullptr;
  data::Deletion covering;
  for (const auto& [place, delta] : sums_) {
    const auto& [clustering, column] = place;
    if (!clustering) {
      if (into == nullptr) into = &mutation.update.static_row.emplace();
      row = before.static_row ? &*before.static_row : &nothing;
      covering = before.deletion;
    } else if (mutation.update.rows.empty() || into->clustering != *clustering) {
      into = &mutation.update.rows.emplace_back(data::Row{.clustering = *clustering});
      while (next != before.rows.end() && next->clustering < *clustering) ++next;
      const bool is_there = next != before.rows.end() && next->clustering == *clustering;
      row = is_there ? &*next : &nothing;
      covering = data::Reconcile(before.deletion, ranges.At(*clustering));
    }
    THOLOS_ASSIGN_OR_RETURN(const data::CounterShard shard,
                            NextShardOf(*row, column, covering, owner, delta, clock));
    into->cells.push_back(data::EncodeCounterShard(column, shard));
  }
  return mutation;
}

absl::StatusOr<std::vector<CrowdedRow>> FindCrowdedRows(const data::Partition& before,
                                                        const data::Partition& written,
                                                        size_t replicas) {
  std::vector<CrowdedRow> crowded;
  const auto check = [&](const data::Row& old, const data::Row& row, bool is_static,
                         const data::Deletion& range) -> absl::Status {
    const data::Timestamp deleted =
        std::max({before.deletion.timestamp, range.timestamp, old.deletion.timestamp});
    data::Timestamp cut_min = data::kNoTimestamp;
    for (const data::Cell& cell : row.cells) {
      THOLOS_ASSIGN_OR_RETURN(const data::Timestamp cut,
                              CutToRelieve(old, cell, deleted, replicas));
      cut_min = std::max(cut_min, cut);
    }
    if (cut_min != data::kNoTimestamp)
      crowded.push_back({is_static ? std::nullopt : std::optional(row.clustering), cut_min});
    return absl::OkStatus();
  };
  if (written.static_row && before.static_row)
    THOLOS_RETURN_IF_ERROR(check(*before.static_row, *written.static_row, true, {}));
  data::RangeLookup ranges(before.range_tombstones);
  auto old = before.rows.begin();
  for (const data::Row& row : written.rows) {
    while (old != before.rows.end() && old->clustering < row.clustering) ++old;
    if (old != before.rows.end() && old->clustering == row.clustering)
      THOLOS_RETURN_IF_ERROR(check(*old, row, false, ranges.At(row.clustering)));
  }
  return crowded;
}

}  // namespace tholos::coordinator
