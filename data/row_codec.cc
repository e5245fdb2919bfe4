// Row bodies (codec.h), from and to both Row and RowParts.
#include <algorithm>
#include <array>
#include <cstring>
#include <limits>

#include "base/check.h"
#include "base/short_bytes.h"
#include "data/codec.h"
#include "data/codec_flags.h"
#include "data/row_parts.h"
#include "data/scan/body_reader.h"

namespace tholos::data {
namespace {

// What a count may reserve before the cells themselves are seen.
constexpr size_t kCellsReservedMax = 256;

// Differences wrap around, so that every pair of numbers has one.
int64_t WrappingDifference(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) - static_cast<uint64_t>(b));
}
int64_t WrappingSum(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) + static_cast<uint64_t>(b));
}
int64_t UsualLocalSeconds(Timestamp timestamp, int32_t ttl_seconds) {
  return (timestamp / 1'000'000) + ttl_seconds;
}

// Collects short pieces on the stack, so that the string is appended to about once for each row. It is all inline, or each byte
// that it stores could have changed its own pointers.
class BodyEncoder {
 public:
  using Buffer = std::array<char, 2048>;
  BodyEncoder(Buffer* buffer, std::string* out) : begin_(buffer->data()), to_(begin_), out_(out) {}

  template <typename AnyRow>
  [[gnu::always_inline]] void Encode(const AnyRow& row) {
    const Liveness& liveness = row.liveness;
    THOLOS_CHECK(liveness.ttl_seconds >= 0);
    const uint8_t flags = FlagsOf(row);
    Varint(flags);
    Timestamp base = liveness.timestamp;
    if (liveness.empty() && !row.cells.empty()) base = row.cells.front().timestamp;
    if ((flags & (kLiveness | kCells)) != 0) SignedVarint(base);
    if ((flags & kLivenessExpires) != 0) {
      Varint(static_cast<uint64_t>(liveness.ttl_seconds));
      LocalSeconds(liveness.expires_at, base, liveness.ttl_seconds);
    }
    if ((flags & kRowDeletion) != 0) PutDeletion(row.deletion);
    if ((flags & kComplexDeletions) != 0) PutComplexDeletions(row.complex_deletions);
    if ((flags & kCells) != 0) PutCells(row, base, (flags & kPaths) != 0);
    Flush();
  }

 private:
  // Longer paths and values go straight to the string.
  static constexpr size_t kShortBytesMax = 256;
  // A cell has at most six varints beside its path and value.
  static constexpr size_t kPartBytesMax = (2 * kShortBytesMax) + 64;

  template <typename AnyRow>
  static uint8_t FlagsOf(const AnyRow& row) {
    uint8_t flags = 0;
    if (!row.liveness.empty()) flags |= kLiveness;
    if (!row.liveness.empty() && row.liveness.expiring()) flags |= kLivenessExpires;
    if (!row.deletion.live()) flags |= kRowDeletion;
    if (!row.complex_deletions.empty()) flags |= kComplexDeletions;
    if (!row.cells.empty()) flags |= kCells;
    if (std::ranges::any_of(row.cells, [](const auto& cell) { return !cell.path.empty(); }))
      flags |= kPaths;
    return flags;
  }

  [[gnu::always_inline]] static uint64_t FlagsOf(const auto& cell, Timestamp base,
                                                 const Liveness& liveness) {
    THOLOS_CHECK(cell.ttl_seconds >= 0) << "column " << cell.column;
    uint64_t flags = cell.path.empty() ? 0 : kPath;
    if (cell.timestamp != base) flags |= kOwnTimestamp;
    if (cell.tombstone) flags |= kTombstone;
    if (!cell.expiring()) return flags;
    const bool shares_ttl = !liveness.empty() && cell.ttl_seconds == liveness.ttl_seconds &&
                            cell.local_seconds == liveness.expires_at;
    return flags | (shares_ttl ? kTtlOfLiveness : kOwnTtl);
  }

  [[gnu::always_inline]] void PutComplexDeletions(const auto& deletions) {
    Varint(deletions.size());
    int64_t previous = -1;
    for (const ComplexDeletion& each : deletions) {
      THOLOS_CHECK(int64_t{each.column} > previous && !each.deletion.live());
      MakeRoom();
      Varint(static_cast<uint64_t>(each.column - previous - 1));
      PutDeletion(each.deletion);
      previous = each.column;
    }
  }

  [[gnu::always_inline]] void PutCells(const auto& row, Timestamp base, bool has_paths) {
    Varint(row.cells.size());
    int64_t previous = -1;
    std::string_view previous_path;
    for (const auto& cell : row.cells) {
      const auto difference = static_cast<uint64_t>(cell.column - previous);
      THOLOS_CHECK(int64_t{cell.column} > previous ||
                   (difference == 0 && base::IsShortBefore(previous_path, cell.path)))
          << "cells are not in the order of columns and paths";
      const uint64_t flags = FlagsOf(cell, base, row.liveness);
      MakeRoom();
      Varint((has_paths ? difference << kPathCellFlagBits : (difference - 1) << kCellFlagBits) |
             flags);
      if ((flags & kPath) != 0) Bytes(cell.path);
      if ((flags & kOwnTimestamp) != 0) SignedVarint(WrappingDifference(cell.timestamp, base));
      if ((flags & kOwnTtl) != 0) Varint(static_cast<uint64_t>(cell.ttl_seconds));
      if ((flags & (kTombstone | kOwnTtl)) != 0 && (flags & kTtlOfLiveness) == 0)
        LocalSeconds(cell.local_seconds, cell.timestamp, cell.ttl_seconds);
      if (!cell.tombstone) Bytes(cell.value);
      previous = cell.column;
      previous_path = cell.path;
    }
  }

  [[gnu::always_inline]] void PutDeletion(const Deletion& deletion) {
    SignedVarint(deletion.timestamp);
    LocalSeconds(deletion.local_seconds, deletion.timestamp, 0);
  }
  [[gnu::always_inline]] void LocalSeconds(int64_t seconds, Timestamp timestamp,
                                           int32_t ttl_seconds) {
    SignedVarint(WrappingDifference(seconds, UsualLocalSeconds(timestamp, ttl_seconds)));
  }
  [[gnu::always_inline]] void Varint(uint64_t value) {
    for (; value >= 0x80; value >>= 7) *to_++ = static_cast<char>(value | 0x80);
    *to_++ = static_cast<char>(value);
  }
  [[gnu::always_inline]] void SignedVarint(int64_t value) {
    Varint(static_cast<uint64_t>(value) << 1 ^ static_cast<uint64_t>(value >> 63));
  }
  [[gnu::always_inline]] void Bytes(std::string_view bytes) {
    Varint(bytes.size());
    if (bytes.size() > kShortBytesMax) {
      Flush();
      out_->append(bytes);
    } else {
      to_ = base::CopyShort(bytes, to_);
    }
  }
  [[gnu::always_inline]] void MakeRoom() {
    if (static_cast<size_t>(to_ - begin_) > sizeof(Buffer) - kPartBytesMax) Flush();
  }
  [[gnu::always_inline]] void Flush() {
    out_->append(begin_, static_cast<size_t>(to_ - begin_));
    to_ = begin_;
  }

  char* const begin_;
  char* to_;
  std::string* const out_;
};

// It trusts nothing.
class BodyDecoder {
 public:
  explicit BodyDecoder(std::string_view bytes) : in_(bytes) {}
  const BodyReader& in() const { return in_; }

  template <typename AnyRow>
  void Decode(AnyRow* row) {
    const uint8_t flags = DecodeHead(row);
    if ((flags & kCells) != 0) TakeCells((flags & kPaths) != 0, &row->cells);
  }

  // Returns the RowFlags.
  template <typename AnyRow>
  uint8_t DecodeHead(AnyRow* row) {
    row->liveness = Liveness();
    row->deletion = Deletion();
    row->complex_deletions.resize(0);  // Unlike clear, it keeps the memory of an InlinedVector.
    row->cells.resize(0);
    const uint8_t flags = in_.U8();
    if ((flags & ~kRowFlagsAll) != 0 ||
        (flags & (kLiveness | kLivenessExpires)) == kLivenessExpires ||
        (flags & (kCells | kPaths)) == kPaths)
      in_.Fail();
    if ((flags & (kLiveness | kCells)) != 0) base_ = Present(in_.SignedVarint());
    if ((flags & kLiveness) != 0) liveness_.timestamp = base_;
    if ((flags & kLivenessExpires) != 0) {
      liveness_.ttl_seconds = TakeTtl();
      liveness_.expires_at = TakeLocalSeconds(base_, liveness_.ttl_seconds);
    }
    row->liveness = liveness_;
    if ((flags & kRowDeletion) != 0) row->deletion = TakeDeletion();
    if ((flags & kComplexDeletions) != 0) TakeComplexDeletions(&row->complex_deletions);
    return flags;
  }

 private:
  void TakeComplexDeletions(auto* deletions) {
    const size_t count = TakeCount(kComplexBytesMin);
    deletions->reserve(std::min(count, kCellsReservedMax));
    for (uint64_t i = 0, next_id = 0; i < count && in_.ok(); ++i) {
      const ColumnId column = Column(next_id + Column(in_.Varint()));
      deletions->push_back({column, TakeDeletion()});
      next_id = uint64_t{column} + 1;
    }
  }

  void TakeCells(bool has_paths, auto* cells) {
    const size_t count = TakeCount(kCellBytesMin);
    cells->reserve(std::min(count, kCellsReservedMax));
    uint64_t column = ~uint64_t{0};  // one before 0
    std::string_view previous_path;
    bool any_path = false;
    for (size_t i = 0; i < count && in_.ok(); ++i) {
      auto& cell = cells->emplace_back();
      const uint64_t header = in_.Varint();
      const uint64_t difference =
          has_paths ? header >> kPathCellFlagBits : (header >> kCellFlagBits) + 1;
      column += difference;
      cell.column = Column(column);
      std::string_view path;
      if (has_paths && (header & kPath) != 0) {
        path = in_.Bytes();
        if (path.empty()) in_.Fail();
        cell.path = path;
        any_path = true;
      }
      if (difference == 0 && previous_path >= path) in_.Fail();
      previous_path = path;
      TakeCellBody(header, &cell);
    }
    if (has_paths && !any_path) in_.Fail();
  }

  void TakeCellBody(uint64_t flags, auto* cell) {
    cell->timestamp = base_;
    if ((flags & kOwnTimestamp) != 0)
      cell->timestamp = Present(WrappingSum(base_, in_.SignedVarint()));
    cell->tombstone = (flags & kTombstone) != 0;
    if ((flags & kTtlOfLiveness) != 0) {
      if (!liveness_.expiring() || (flags & kOwnTtl) != 0) in_.Fail();
      cell->ttl_seconds = liveness_.ttl_seconds;
      cell->local_seconds = liveness_.expires_at;
    } else if ((flags & (kTombstone | kOwnTtl)) != 0) {
      if ((flags & kOwnTtl) != 0) cell->ttl_seconds = TakeTtl();
      cell->local_seconds = TakeLocalSeconds(cell->timestamp, cell->ttl_seconds);
    }
    if (!cell->tombstone) cell->value = in_.Bytes();
  }

  // Of one or more things, of which each takes at least `bytes_each`.
  size_t TakeCount(size_t bytes_each) {
    const uint64_t count = in_.Varint();
    if (count == 0 || count > in_.remaining() / bytes_each) in_.Fail();
    return in_.ok() ? count : 0;
  }
  Deletion TakeDeletion() {
    const Timestamp timestamp = Present(in_.SignedVarint());
    return {timestamp, TakeLocalSeconds(timestamp, 0)};
  }
  int32_t TakeTtl() {
    const uint64_t ttl = in_.Varint();
    if (ttl == 0 || ttl > uint64_t{std::numeric_limits<int32_t>::max()}) in_.Fail();
    return in_.ok() ? static_cast<int32_t>(ttl) : 0;
  }
  int64_t TakeLocalSeconds(Timestamp timestamp, int32_t ttl_seconds) {
    return WrappingSum(in_.SignedVarint(), UsualLocalSeconds(timestamp, ttl_seconds));
  }
  Timestamp Present(Timestamp timestamp) {
    if (timestamp == kNoTimestamp) in_.Fail();
    return timestamp;
  }
  ColumnId Column(uint64_t id) {
    if (id > std::numeric_limits<ColumnId>::max()) in_.Fail();
    return static_cast<ColumnId>(id);
  }

  BodyReader in_;
  Timestamp base_ = kNoTimestamp;
  Liveness liveness_;
};

}  // namespace

// These are flattened, so that the state of the encoder and the decoder stays in registers.
[[gnu::flatten]] void EncodeRowBody(const Row& row, std::string* out) {
  BodyEncoder::Buffer buffer;
  BodyEncoder(&buffer, out).Encode(row);
}

[[gnu::flatten]] void EncodeRowBody(const RowParts& row, std::string* out) {
  BodyEncoder::Buffer buffer;
  BodyEncoder(&buffer, out).Encode(row);
}

[[gnu::flatten]] absl::Status DecodeRowBody(base::Reader* in, Row* row) {
  BodyDecoder decoder(in->rest());
  decoder.Decode(row);
  in->Raw(in->remaining() - decoder.in().remaining());
  if (!decoder.in().ok()) in->Fail();
  return in->status("row");
}

[[gnu::flatten]] void ViewRowBody(std::string_view body, RowParts* row) {
  BodyDecoder decoder(body);
  decoder.Decode(row);
  THOLOS_CHECK(decoder.in().AtEnd()) << "a row that was checked is malformed";
}

[[gnu::flatten]] void ViewRowHead(std::string_view body, RowParts* row) {
  BodyDecoder decoder(body);
  decoder.DecodeHead(row);
  THOLOS_CHECK(decoder.in().ok()) << "a row that was checked is malformed";
}

void CopyRow(const RowParts& from, Row* to) {
  to->liveness = from.liveness;
  to->deletion = from.deletion;
  to->complex_deletions.assign(from.complex_deletions.begin(), from.complex_deletions.end());
  to->cells.clear();
  to->cells.reserve(from.cells.size());
  for (const CellView& cell : from.cells) {
    to->cells.push_back({cell.column, std::string(cell.path), cell.timestamp, cell.tombstone,
                         cell.ttl_seconds, cell.local_seconds, std::string(cell.value)});
  }
}

}  // namespace tholos::data
