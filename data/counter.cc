#include "data/counter.h"

#include <algorithm>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/types/data_type.h"

namespace tholos::data {
namespace {

constexpr size_t kHostBytes = 16;
constexpr size_t kCountBytes = 8;
constexpr size_t kNumberBytes = 4;

// A host with a birth:  6 bytes of its owner | 0xF0 | 2 more bytes of its owner | birth (7, big-endian)
// Node ids are UUIDs of version 4, so their byte 6 is below 0xF0.
constexpr size_t kMarkAt = 6;
constexpr uint8_t kMark = 0xF0;
constexpr size_t kBirthAt = 9;
// The fold's path reads as the one birth above this, so no cut covers it.
constexpr Timestamp kBirthMax = (Timestamp{1} << 56) - 2;

base::Uuid FoldHost() {
  base::Uuid host;
  host.bytes.fill(0xFF);
  return host;
}

// As the bytes of a counter wrap around.
int64_t Sum(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) + static_cast<uint64_t>(b));
}

}  // namespace

bool IsCounterTable(const TableSchema& table) {
  return std::any_of(table.columns.begin(), table.columns.end(), [](const ColumnSchema& column) {
    return column.type.id() == TypeId::kCounter;
  });
}

Cell EncodeIncrement(ColumnId column, uint32_t number, int64_t delta, Timestamp timestamp) {
  std::string path;
  base::PutBigEndian32(&path, number);
  return Cell::Value(column, timestamp, EncodeBigint(delta)).At(std::move(path));
}

bool IsIncrement(const Cell& cell) { return cell.path.size() == kNumberBytes; }

absl::StatusOr<int64_t> DecodeIncrement(const Cell& cell) {
  if (cell.tombstone || cell.expiring() || cell.value.size() != kCountBytes || !IsIncrement(cell)) {
    return absl::DataLossError(base::StrCat("malformed increment of column ", cell.column));
  }
  return DecodeBigint(cell.value);
}

Cell EncodeCounterShard(ColumnId column, const CounterShard& shard) {
  return Cell::Value(column, shard.clock, EncodeBigint(shard.count))
      .At(std::string(shard.host.AsBytes()));
}

absl::StatusOr<CounterShard> DecodeCounterShard(const Cell& cell) {
  if (cell.tombstone || cell.expiring() || cell.path.size() != kHostBytes ||
      cell.value.size() != kCountBytes) {
    return absl::DataLossError(base::StrCat("malformed counter shard in column ", cell.column));
  }
  return CounterShard{*base::Uuid::FromBytes(cell.path), cell.timestamp, DecodeBigint(cell.value)};
}

absl::StatusOr<std::optional<int64_t>> CounterValue(std::span<const Cell> cells) {
  std::optional<int64_t> value;
  const Timestamp cut = FoldedCut(cells);
  for (const Cell& cell : cells) {
    if (cell.tombstone) continue;
    THOLOS_ASSIGN_OR_RETURN(const CounterShard shard, DecodeCounterShard(cell));
    if (BirthOf(shard.host) > cut) value = Sum(value.value_or(0), shard.count);
  }
  return value;
}

absl::StatusOr<CounterShard> NextShard(const Row& row, ColumnId column, const Deletion& covering,
                                       const base::Uuid& host, int64_t delta,
                                       Timestamp now_micros) {
  CounterShard next{.host = host, .clock = now_micros, .count = delta};
  const auto beyond = [&next](Timestamp timestamp) {
    if (timestamp != kNoTimestamp) next.clock = std::max(next.clock, Sum(timestamp, 1));
  };
  beyond(covering.timestamp);
  beyond(row.deletion.timestamp);
  beyond(row.ComplexDeletionOf(column).timestamp);
  const Cell* last = row.Find(column, host.AsBytes());
  if (last == nullptr) return next;
  beyond(last->timestamp);
  if (last->tombstone) return next;
  THOLOS_ASSIGN_OR_RETURN(const CounterShard shard, DecodeCounterShard(*last));
  next.count = Sum(shard.count, delta);
  return next;
}

base::Uuid ShardHost(const base::Uuid& owner, Timestamp birth) {
  base::Uuid host = owner;
  if (birth <= 0) return host;
  host.bytes[kMarkAt] = kMark;
  auto left = static_cast<uint64_t>(std::min(birth, kBirthMax));
  for (size_t i = kHostBytes; i > kBirthAt; --i, left >>= 8)
    host.bytes[i - 1] = static_cast<uint8_t>(left);
  return host;
}

Timestamp BirthOf(const base::Uuid& host) {
  if (host.bytes[kMarkAt] < kMark) return 0;
  uint64_t birth = 0;
  for (size_t i = kBirthAt; i < kHostBytes; ++i) birth = birth << 8 | host.bytes[i];
  return static_cast<Timestamp>(birth);
}

// The fold's path sorts last.
Timestamp FoldedCut(std::span<const Cell> cells) {
  if (cells.empty()) return kNoTimestamp;
  const Cell& last = cells.back();
  const bool is_fold = !last.tombstone && last.timestamp > 0 && last.path == FoldHost().AsBytes();
  return is_fold ? std::min(last.timestamp - 1, kBirthMax) : kNoTimestamp;
}

absl::StatusOr<std::vector<CounterShard>> UnfoldedShards(std::span<const Cell> cells) {
  std::vector<CounterShard> shards;
  const Timestamp cut = FoldedCut(cells);
  for (const Cell& cell : cells) {
    if (cell.tombstone) continue;
    THOLOS_ASSIGN_OR_RETURN(const CounterShard shard, DecodeCounterShard(cell));
    if (BirthOf(shard.host) > cut && shard.host != FoldHost()) shards.push_back(shard);
  }
  return shards;
}

absl::Status FoldShards(std::span<const Cell> cells, Timestamp cut_max, int64_t now_seconds,
                        Row* into) {
  THOLOS_ASSIGN_OR_RETURN(const std::vector<CounterShard> shards, UnfoldedShards(cells));
  Timestamp newest = 0;
  for (const CounterShard& shard : shards) newest = std::max(newest, shard.clock);
  const Timestamp cut = std::min({cut_max, newest - 1, kBirthMax - 1});
  THOLOS_ASSIGN_OR_RETURN(const std::optional<int64_t> total, CounterValue(cells));
  auto sum = static_cast<uint64_t>(total.value_or(0));
  bool folds_any = false;
  for (const CounterShard& shard : shards) {
    if (BirthOf(shard.host) <= cut) {
      folds_any = true;
      continue;
    }
    // The deletion would remove a shard that the fold does not contain.
    if (shard.clock <= cut) return absl::OkStatus();
    sum -= static_cast<uint64_t>(shard.count);
  }
  if (!folds_any) return absl::OkStatus();
  const ColumnId column = cells.front().column;
  into->complex_deletions.push_back({column, {cut, now_seconds}});
  into->cells.push_back(
      EncodeCounterShard(column, {FoldHost(), cut + 1, static_cast<int64_t>(sum)}));
  return absl::OkStatus();
}

}  // namespace tholos::data
