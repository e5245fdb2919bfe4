#include "data/codec.h"

#include <algorithm>

#include "base/check.h"
#include "base/short_bytes.h"
#include "base/status_macros.h"
#include "data/codec_flags.h"
#include "data/range_tombstones.h"

namespace tholos::data {
namespace {

// What a count may reserve before the things themselves are seen.
constexpr size_t kReservedMax = 256;

constexpr int64_t kMicrosPerSecond = 1000000;

// Differences wrap around, so that every pair of numbers has one.
int64_t Minus(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) - static_cast<uint64_t>(b));
}
int64_t Plus(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) + static_cast<uint64_t>(b));
}

void PutMoment(int64_t seconds, Timestamp timestamp, int32_t ttl_seconds, std::string* out) {
  base::PutSignedVarint(out, Minus(seconds, timestamp / kMicrosPerSecond + ttl_seconds));
}

int64_t TakeMoment(base::Reader* in, Timestamp timestamp, int32_t ttl_seconds) {
  return Plus(in->SignedVarint(), timestamp / kMicrosPerSecond + ttl_seconds);
}

Deletion TakePresentDeletion(base::Reader* in) {
  Deletion deletion = DecodeDeletion(in);
  if (deletion.live()) in->Fail();
  return deletion;
}

// A failure stays in `*in`.
void TakeRowBody(base::Reader* in, Row* row) { DecodeRowBody(in, row).IgnoreError(); }

std::string_view TakeKey(base::Reader* in) {
  const std::string_view key = in->Bytes();
  if (key.size() > kKeyBytesMax) in->Fail();
  return key;
}

void TakeRow(base::Reader* in, Row* row) {
  row->clustering = TakeKey(in);
  TakeRowBody(in, row);
}

bool InOrder(const Row& a, const Row& b, RowOrder order) {
  return order == RowOrder::kAscending ? a.clustering < b.clustering : b.clustering < a.clustering;
}

std::string TakeBound(base::Reader* in) {
  const std::string_view bound = in->Bytes();
  if (bound.size() > kBoundBytesMax) in->Fail();
  return std::string(bound);
}

void PutRanges(const RangeTombstones& ranges, std::string* out) {
  THOLOS_CHECK(InOrder(ranges)) << "range tombstones are not in order, or overlap";
  base::PutVarint(out, ranges.size());
  for (const RangeTombstone& each : ranges) {
    base::PutBytes(out, each.range.lower);
    base::PutBytes(out, each.range.upper);
    EncodeDeletion(each.deletion, out);
  }
}

void TakeRanges(base::Reader* in, RangeTombstones* ranges) {
  const size_t count = in->Count(kRangeBytesMin);
  if (count == 0) in->Fail();
  ranges->reserve(std::min(count, kReservedMax));
  for (size_t i = 0; i < count && in->ok(); ++i) {
    Slice range{.lower = TakeBound(in), .upper = TakeBound(in)};
    ranges->push_back({std::move(range), TakePresentDeletion(in)});
  }
  if (!InOrder(*ranges)) in->Fail();
}

void TakePartition(base::Reader* in, Partition* partition, RowOrder order) {
  const size_t count = DecodePartitionHead(in, partition);
  partition->rows.clear();
  partition->rows.reserve(std::min(count, kReservedMax));
  for (size_t i = 0; i < count && in->ok(); ++i) {
    TakeRow(in, &partition->rows.emplace_back());
    if (i > 0 && !InOrder(partition->rows[i - 1], partition->rows[i], order)) in->Fail();
  }
}

void TakeVersion(base::Reader* in) {
  if (in->U8() != kCodecVersion) in->Fail();
}

TableId TakeTableId(base::Reader* in) {
  const std::string_view bytes = in->Raw(16);
  return in->ok() ? *base::Uuid::FromBytes(bytes) : TableId();
}

size_t GuessBytes(const Row& row) {
  constexpr size_t kRowBytes = 24;   // lengths, flags, timestamps
  constexpr size_t kCellBytes = 12;  // flags, length, how far its timestamp is from the row's
  size_t bytes = kRowBytes + row.clustering.size();
  for (const Cell& cell : row.cells) bytes += kCellBytes + cell.path.size() + cell.value.size();
  return bytes;
}

// What a mutation of this partition will most likely not be larger than, so that its bytes are
// allocated once.
size_t GuessBytes(const Partition& partition) {
  constexpr size_t kPartitionBytes = 48;  // version, table, lengths, flags, a deletion
  size_t bytes = kPartitionBytes + partition.key.key.size();
  if (partition.static_row.has_value()) bytes += GuessBytes(*partition.static_row);
  for (const Row& row : partition.rows) bytes += GuessBytes(row);
  return bytes;
}

// A mutation and a partition list end with the buffer.
absl::Status StatusAtEnd(base::Reader* in, std::string_view what) {
  if (in->remaining() != 0) in->Fail();
  return in->status(what);
}

}  // namespace

void EncodeDeletion(const Deletion& deletion, std::string* out) {
  base::PutSignedVarint(out, deletion.timestamp);
  PutMoment(deletion.local_seconds, deletion.timestamp, 0, out);
}

void DecodeRangeTombstones(base::Reader* in, std::vector<RangeTombstone>* ranges) {
  ranges->clear();
  TakeRanges(in, ranges);
}

Deletion DecodeDeletion(base::Reader* in) {
  Deletion deletion;
  deletion.timestamp = in->SignedVarint();
  deletion.local_seconds = TakeMoment(in, deletion.timestamp, 0);
  return deletion.live() || !in->ok() ? Deletion() : deletion;
}

void EncodeRow(const Row& row, std::string* out) {
  THOLOS_CHECK(row.clustering.size() <= kKeyBytesMax) << row.clustering.size();
  base::PutBytes(out, row.clustering);
  EncodeRowBody(row, out);
}

absl::Status DecodeRow(base::Reader* in, Row* row) {
  TakeRow(in, row);
  return in->status("row");
}

size_t DecodePartitionHead(base::Reader* in, Partition* partition) {
  const std::string_view key = TakeKey(in);
  partition->key.token = TokenOf(key);
  base::AssignShort(key, &partition->key.key);
  const uint8_t flags = in->U8();
  if ((flags & ~kPartitionFlagsAll) != 0) in->Fail();
  partition->deletion = (flags & kPartitionDeletion) != 0 ? TakePresentDeletion(in) : Deletion();
  partition->static_row.reset();
  if ((flags & kStaticRow) != 0) TakeRowBody(in, &partition->static_row.emplace());
  partition->range_tombstones.clear();
  if ((flags & kRangeTombstones) != 0) TakeRanges(in, &partition->range_tombstones);
  return in->Count(kRowBytesMin);
}

void EncodePartitionHead(const Partition& partition, uint64_t row_count, std::string* out) {
  THOLOS_CHECK(partition.key.key.size() <= kKeyBytesMax) << partition.key.key.size();
  base::PutBytes(out, partition.key.key);
  uint8_t flags = 0;
  if (!partition.deletion.live()) flags |= kPartitionDeletion;
  if (partition.static_row.has_value()) flags |= kStaticRow;
  if (!partition.range_tombstones.empty()) flags |= kRangeTombstones;
  base::PutU8(out, flags);
  if ((flags & kPartitionDeletion) != 0) EncodeDeletion(partition.deletion, out);
  if ((flags & kStaticRow) != 0) EncodeRowBody(*partition.static_row, out);
  if ((flags & kRangeTombstones) != 0) PutRanges(partition.range_tombstones, out);
  base::PutVarint(out, row_count);
}

void EncodePartition(const Partition& partition, std::string* out) {
  EncodePartitionHead(partition, partition.rows.size(), out);
  for (const Row& row : partition.rows) EncodeRow(row, out);
}

absl::Status DecodePartition(base::Reader* in, Partition* partition, RowOrder order) {
  TakePartition(in, partition, order);
  return in->status("partition");
}

std::string EncodeMutation(const Mutation& mutation, size_t spare) {
  std::string out;
  out.reserve(GuessBytes(mutation.update) + spare);
  base::PutU8(&out, kCodecVersion);
  out.append(mutation.table.AsBytes());
  EncodePartition(mutation.update, &out);
  return out;
}

absl::StatusOr<Mutation> DecodeMutation(std::string_view bytes) {
  base::Reader in(bytes);
  Mutation mutation;
  TakeVersion(&in);
  mutation.table = TakeTableId(&in);
  if (in.ok()) TakePartition(&in, &mutation.update, RowOrder::kAscending);
  THOLOS_RETURN_IF_ERROR(StatusAtEnd(&in, "mutation"));
  return mutation;
}

absl::StatusOr<MutationHeader> PeekMutation(std::string_view bytes) {
  base::Reader in(bytes);
  MutationHeader header;
  TakeVersion(&in);
  header.table = TakeTableId(&in);
  const std::string_view key = TakeKey(&in);
  THOLOS_RETURN_IF_ERROR(in.status("mutation"));
  header.token = TokenOf(key);
  return header;
}

std::string EncodePartitions(const std::vector<Partition>& partitions) {
  std::string out;
  base::PutU8(&out, kCodecVersion);
  base::PutVarint(&out, partitions.size());
  for (const Partition& partition : partitions) EncodePartition(partition, &out);
  return out;
}

absl::StatusOr<std::vector<Partition>> DecodePartitions(std::string_view bytes) {
  base::Reader in(bytes);
  TakeVersion(&in);
  const size_t count = in.Count(kPartitionBytesMin);
  std::vector<Partition> partitions;
  partitions.reserve(std::min(count, kReservedMax));
  for (size_t i = 0; i < count && in.ok(); ++i) {
    TakePartition(&in, &partitions.emplace_back(), RowOrder::kAscending);
  }
  THOLOS_RETURN_IF_ERROR(StatusAtEnd(&in, "partitions"));
  return partitions;
}

}  // namespace tholos::data
