#include "cql/paging.h"

#include <limits>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/errors.h"

namespace tholos::cql {
namespace {

constexpr uint8_t kVersion = 1;
constexpr uint8_t kGroupStateVersion = 2;
constexpr uint8_t kScanIdVersion = 3;
constexpr uint8_t kHasPartition = 1;
constexpr uint8_t kHasClustering = 2;
constexpr uint8_t kHasRemaining = 4;
constexpr uint8_t kHasToken = 8;
constexpr uint8_t kHasRowsGiven = 16;
constexpr size_t kChecksumBytes = 8;

uint32_t Read32(base::Reader& in) {
  const uint64_t v = in.Varint();
  if (v > std::numeric_limits<uint32_t>::max()) in.Fail();
  return static_cast<uint32_t>(v);
}

std::string ReadKey(base::Reader& in) {
  const std::string_view key = in.Bytes();
  if (key.size() > data::kKeyBytesMax) in.Fail();
  return std::string(key);
}

std::string EncodeScanId(uint64_t id) {
  std::string out;
  base::PutU8(&out, kScanIdVersion);
  base::PutFixed64(&out, id);
  base::PutFixed64(&out, base::Checksum64(out));
  return out;
}

}  // namespace

uint64_t PagingSeed(const data::TableSchema& table) {
  uint64_t seed = base::Checksum64(table.QualifiedName());
  for (const data::ColumnSchema& column : table.columns) {
    if (column.is_key()) seed = base::Checksum64(column.type.name(), seed + column.descending);
  }
  return seed;
}

std::string EncodePagingState(const PagingState& state, uint64_t seed) {
  std::string out;
  const bool clustering = state.after && state.after->clustering;
  base::PutU8(&out, kVersion);
  const bool token = state.after && !clustering && state.after->key.key.empty();
  const uint8_t place = token ? kHasToken : state.after ? kHasPartition : 0;
  base::PutU8(&out, place | (clustering ? kHasClustering : 0) |
                        (state.remaining ? kHasRemaining : 0) |
                        (state.rows_given.empty() ? 0 : kHasRowsGiven));
  base::PutVarint(&out, state.key_index);
  base::PutVarint(&out, state.partition_rows);
  if (state.remaining) base::PutVarint(&out, *state.remaining);
  if (place == kHasPartition) base::PutBytes(&out, state.after->key.key);
  if (clustering) base::PutBytes(&out, *state.after->clustering);
  if (token) base::PutFixed64(&out, static_cast<uint64_t>(state.after->key.token));
  for (const uint32_t rows : state.rows_given) base::PutVarint(&out, rows);
  base::PutFixed64(&out, base::Checksum64(out, seed));
  return out;
}

absl::StatusOr<PagingState> DecodePagingState(std::string_view bytes, uint64_t seed) {
  absl::Status bad =
      base::InvalidRequest("the paging state is damaged or belongs to another table or order");
  if (bytes.size() < kChecksumBytes) return bad;
  const std::string_view body = bytes.substr(0, bytes.size() - kChecksumBytes);
  if (base::LoadFixed64(bytes.data() + body.size()) != base::Checksum64(body, seed)) {
    return bad;
  }
  base::Reader in(body);
  if (in.U8() != kVersion) return bad;
  const uint8_t flags = in.U8();
  if ((flags & ~(kHasRemaining | kHasPartition | kHasClustering | kHasRowsGiven)) != 0 &&
      (flags & ~kHasRemaining) != kHasToken)
    return bad;
  PagingState state;
  state.key_index = Read32(in);
  state.partition_rows = Read32(in);
  if (flags & kHasRemaining) state.remaining = in.Varint();
  if (flags & kHasPartition) state.after = data::Position{data::DecoratedKey::Of(ReadKey(in)), {}};
  if (flags & kHasClustering) {
    if (!state.after) return bad;
    state.after->clustering = ReadKey(in);
  }
  if (flags & kHasToken)
    state.after = data::Position{{static_cast<data::Token>(in.Fixed64()), ""}, {}};
  while ((flags & kHasRowsGiven) && in.ok() && !in.AtEnd()) state.rows_given.push_back(Read32(in));
  if (!in.AtEnd()) return bad;
  return state;
}

std::string EncodeGroupPagingState(const GroupPagingState& state, uint64_t seed) {
  std::string out;
  base::PutU8(&out, kGroupStateVersion);
  base::PutVarint(&out, state.remaining.value_or(0));
  base::PutBytes(&out, state.after);
  base::PutFixed64(&out, base::Checksum64(out, seed));
  return out;
}

absl::StatusOr<GroupPagingState> DecodeGroupPagingState(std::string_view bytes, uint64_t seed) {
  base::Reader in(bytes);
  GroupPagingState state;
  if (in.U8() != kGroupStateVersion) in.Fail();
  if (const uint64_t remaining = in.Varint(); remaining > 0) state.remaining = remaining;
  state.after = ReadKey(in);
  const uint64_t checksum = base::Checksum64(bytes.substr(0, bytes.size() - in.remaining()), seed);
  if (in.Fixed64() == checksum && in.AtEnd()) return state;
  return base::InvalidRequest("the paging state is damaged or belongs to another statement");
}

void PrependScanId(uint64_t id, std::string* state) { state->insert(0, EncodeScanId(id)); }

uint64_t TakeScanId(std::string* state) {
  base::Reader in(*state);
  if (in.U8() != kScanIdVersion) return 0;
  const uint64_t id = in.Fixed64();
  const std::string prefix = EncodeScanId(id);
  if (!state->starts_with(prefix)) return 0;
  state->erase(0, prefix.size());
  return id;
}

}  // namespace tholos::cql
