// Row bodies (codec.h), read where they stand. Nothing here copies a value or allocates for an ordinary row.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/short_bytes.h"
#include "data/codec_flags.h"
#include "data/element_slice.h"
#include "data/partition.h"
#include "data/scan/body_reader.h"

namespace tholos::data {

struct EncodedCell {
  bool tombstone() const { return (flags & kTombstone) != 0; }
  bool LiveAt(int64_t now_seconds) const { return !tombstone() && now_seconds < local_seconds; }

  ColumnId column;
  uint8_t flags;  // CellFlags
  Timestamp timestamp;
  int64_t local_seconds;
  std::string_view path;
  std::string_view expiry;  // its own TTL and local time, as they are encoded
  std::string_view value;
};

// Accepts exactly what DecodeRowBody accepts. It is inline, so that its state stays in registers.
//
//   RowWalk walk(bytes);
//   for (EncodedCell cell; walk.Next(&cell);) Use(cell);
//   if (!walk.ok()) ...
class RowWalk {
 public:
  // `bytes` begin with a row body.
  [[gnu::always_inline]] explicit RowWalk(std::string_view bytes) : in_(bytes) {
    flags_ = in_.U8();
    if ((flags_ & (kLiveness | kCells)) != 0) base_ = Present(in_.SignedVarint());
    const char* const times = in_.position();
    if ((flags_ & ~(kLiveness | kCells)) != 0) TakeTimes();
    times_ = {times, in_.position()};
    if ((flags_ & kComplexDeletions) != 0) TakeComplexDeletions();
    if ((flags_ & kCells) == 0) return;
    cells_left_ = in_.Varint();
    if (cells_left_ == 0) in_.Fail();
  }

  // After a failure it returns false, and `*cell` is unspecified.
  [[gnu::always_inline]] bool Next(EncodedCell* cell) {
    if (cells_left_ == 0) return false;
    --cells_left_;
    if (TakeUsualCell(cell)) [[likely]]
      return true;
    const uint64_t header = in_.Varint();
    cell->flags = static_cast<uint8_t>(header & (kPath - 1));
    cell->path = {};
    if ((flags_ & kPaths) == 0) {
      column_ += (header >> kCellFlagBits) + 1;
    } else {
      TakePath(header, cell);
    }
    if (column_ > std::numeric_limits<ColumnId>::max()) in_.Fail();
    cell->column = static_cast<ColumnId>(column_);
    cell->timestamp = base_;
    if ((header & kOwnTimestamp) != 0) cell->timestamp = Present(Plus(base_, in_.SignedVarint()));
    cell->local_seconds = kNoExpiry;
    cell->expiry = {};
    if ((header & (kTombstone | kOwnTtl | kTtlOfLiveness)) != 0) TakeExpiry(cell);
    cell->value = cell->tombstone() ? std::string_view() : in_.Bytes();
    return in_.ok();
  }

  // The CellFlags of a value that has the row's base timestamp, and the expiry of its liveness.
  uint8_t usual_flags() const { return (flags_ & kLivenessExpires) != 0 ? kTtlOfLiveness : 0; }
  // Passes cells with usual_flags() for as long as they are short and well formed. It leaves any other to Next.
  [[gnu::always_inline]] void SkipUsualCells() {
    if ((flags_ & kPaths) != 0) {
      while (cells_left_ > 0 && SkipUsualCellAmongPaths()) --cells_left_;
    } else {
      for (EncodedCell cell; cells_left_ > 0 && TakeUsualCell(&cell);) --cells_left_;
    }
  }

  // Passes further elements of the last cell's collection while they are values with the expiry of the liveness and `skips(path)`
  // holds. It does not check their order, and leaves any other to Next.
  struct Skipped {
    size_t cells = 0;
    size_t path_bytes = 0;
    size_t value_bytes = 0;
  };
  [[gnu::always_inline]] Skipped SkipElements(auto skips) {
    Skipped skipped;
    const uint8_t usual = kPath | usual_flags();
    for (; cells_left_ > 0 && in_.remaining() > 0; --cells_left_, ++skipped.cells) {
      const auto header = static_cast<uint8_t>(*in_.position());
      if ((header & ~kOwnTimestamp) != usual) break;
      BodyReader next = in_;
      next.Skip(1);
      const std::string_view path = next.Bytes();
      if (!skips(path)) break;
      in_ = next;
      path_ = path;
      if (header != usual) in_.Varint();
      skipped.path_bytes += path_.size();
      skipped.value_bytes += in_.Bytes().size();
      if (path_.size() < 0x80) SkipLikeElements(skips, &skipped);
    }
    return skipped;
  }
  [[gnu::always_inline]] Skipped SkipElements() {
    return SkipElements([](std::string_view) { return true; });
  }

  bool ok() const { return in_.ok(); }
  uint64_t cells_left() const { return cells_left_; }
  // Behind the last cell, this is the end of the body.
  const char* position() const { return in_.position(); }

  uint8_t flags() const { return flags_; }  // RowFlags
  Timestamp base() const { return base_; }
  bool HasLivenessAt(int64_t now_seconds) const {
    return (flags_ & kLiveness) != 0 && now_seconds < expires_at_;
  }
  // The expiry of the liveness and the row tombstone, as they are encoded.
  std::string_view times() const { return times_; }
  // They follow their count.
  std::string_view complex_deletions() const { return complex_deletions_; }
  uint64_t complex_deletion_count() const { return complex_deletion_count_; }
  // The largest timestamp of the row tombstone and the complex deletions.
  Timestamp newest_deletion() const { return newest_deletion_; }
  // Their smallest timestamp, and their smallest local time.
  Timestamp oldest_deletion() const { return oldest_deletion_; }
  int64_t first_deletion_seconds() const { return first_deletion_seconds_; }
  int64_t expires_at() const { return expires_at_; }  // of the liveness

 private:
  static int64_t Plus(int64_t a, int64_t b) {
    return static_cast<int64_t>(static_cast<uint64_t>(a) + static_cast<uint64_t>(b));
  }
  [[gnu::always_inline]] Timestamp Present(Timestamp timestamp) {
    if (timestamp == kNoTimestamp) in_.Fail();
    return timestamp;
  }
  [[gnu::always_inline]] int64_t TakeLocalSeconds(Timestamp timestamp, bool has_ttl) {
    const uint64_t ttl = has_ttl ? in_.Varint() : 0;
    if (has_ttl && (ttl == 0 || ttl > uint64_t{std::numeric_limits<int32_t>::max()})) in_.Fail();
    return Plus(in_.SignedVarint(), Plus(timestamp / 1'000'000, static_cast<int64_t>(ttl)));
  }
  [[gnu::always_inline]] void TakeDeletion() {
    const Timestamp timestamp = Present(in_.SignedVarint());
    newest_deletion_ = std::max(newest_deletion_, timestamp);
    oldest_deletion_ = std::min(oldest_deletion_, timestamp);
    first_deletion_seconds_ = std::min(first_deletion_seconds_, TakeLocalSeconds(timestamp, false));
  }
  [[gnu::always_inline]] void TakeTimes() {
    if ((flags_ & ~kRowFlagsAll) != 0 ||
        (flags_ & (kLiveness | kLivenessExpires)) == kLivenessExpires ||
        (flags_ & (kCells | kPaths)) == kPaths)
      in_.Fail();
    if ((flags_ & kLivenessExpires) != 0) expires_at_ = TakeLocalSeconds(base_, true);
    if ((flags_ & kRowDeletion) != 0) TakeDeletion();
  }
  [[gnu::always_inline]] void TakeComplexDeletions() {
    complex_deletion_count_ = in_.Varint();
    if (complex_deletion_count_ == 0) in_.Fail();
    const char* const begin = in_.position();
    for (uint64_t i = 0, next_id = 0; i < complex_deletion_count_ && in_.ok(); ++i) {
      const uint64_t difference = in_.Varint();
      if (std::max(difference, next_id + difference) > std::numeric_limits<ColumnId>::max())
        in_.Fail();
      next_id += difference + 1;
      TakeDeletion();
    }
    complex_deletions_ = {begin, in_.position()};
  }
  // A short value that was written with its row, and has no path: two bytes and the value.
  [[gnu::always_inline]] bool TakeUsualCell(EncodedCell* cell) {
    if (in_.remaining() < 2 || (flags_ & kPaths) != 0) return false;
    const auto header = static_cast<uint8_t>(in_.position()[0]);
    const auto size = static_cast<uint8_t>(in_.position()[1]);
    const uint64_t column = column_ + (header >> kCellFlagBits) + 1;
    if ((header & 0x8F) != usual_flags() || size >= 0x80 || size > in_.remaining() - 2 ||
        column > std::numeric_limits<ColumnId>::max())
      return false;
    column_ = column;
    *cell = {static_cast<ColumnId>(column), usual_flags(), base_, expires_at_, {}, {},
             {in_.position() + 2, size}};
    in_.Skip(2 + size);
    return true;
  }
  // Passes short elements whose paths are as long as the last one. Knowing that length leaves one dependent load for each.
  // The last one is not yet counted off cells_left_.
  [[gnu::always_inline]] void SkipLikeElements(auto skips, Skipped* skipped) {
    const size_t path_size = path_.size();
    const size_t head_size = path_size + 3;
    const char header = static_cast<char>(kPath | usual_flags());
    const char* at = in_.position();
    const char* const end = at + in_.remaining();
    const char* last = path_.data();
    uint64_t count = 0;
    // No element here is longer than head_size + 0x7F.
    for (; count + 1 < cells_left_ && static_cast<size_t>(end - at) >= head_size + 0x80; ++count) {
      const auto size = static_cast<uint8_t>(at[head_size - 1]);
      if (at[0] != header || static_cast<uint8_t>(at[1]) != path_size || size >= 0x80 ||
          !skips(std::string_view(at + 2, path_size)))
        break;
      last = at + 2;
      at += head_size + size;
    }
    const auto bytes = static_cast<size_t>(at - in_.position());
    in_.Skip(bytes);
    path_ = {last, path_size};
    cells_left_ -= count;
    skipped->cells += count;
    skipped->path_bytes += count * path_size;
    skipped->value_bytes += bytes - (count * head_size);
  }
  [[gnu::always_inline]] bool SkipUsualCellAmongPaths() {
    const char* const at = in_.position();
    if (in_.remaining() < 2 || (at[0] & 0x8F) != usual_flags()) return false;
    std::string_view path;
    size_t size_at = 1;
    if ((at[0] & kPath) != 0) {
      const auto path_size = static_cast<uint8_t>(at[1]);
      size_at += 1 + path_size;
      if (path_size == 0 || path_size >= 0x80 || size_at >= in_.remaining()) return false;
      path = {at + 2, path_size};
    } else if (cells_left_ == 1) {
      return false;  // Next checks that some cell had a path.
    }
    const auto size = static_cast<uint8_t>(at[size_at]);
    const uint64_t column = column_ + (static_cast<uint8_t>(at[0]) >> kPathCellFlagBits);
    if (size >= 0x80 || size_at + size >= in_.remaining() ||
        column > std::numeric_limits<ColumnId>::max() ||
        (column == column_ && !base::IsShortBefore(path_, path)))
      return false;
    column_ = column;
    path_ = path;
    has_path_ |= !path.empty();
    in_.Skip(size_at + 1 + size);
    return true;
  }
  [[gnu::always_inline]] void TakePath(uint64_t header, EncodedCell* cell) {
    const uint64_t difference = header >> kPathCellFlagBits;
    column_ += difference;
    if ((header & kPath) != 0) {
      cell->path = in_.Bytes();
      if (cell->path.empty()) in_.Fail();
      has_path_ = true;
    }
    if ((difference == 0 && path_ >= cell->path) || (cells_left_ == 0 && !has_path_)) in_.Fail();
    path_ = cell->path;
  }
  [[gnu::always_inline]] void TakeExpiry(EncodedCell* cell) {
    if ((cell->flags & kTtlOfLiveness) != 0) {
      if ((flags_ & kLivenessExpires) == 0 || (cell->flags & kOwnTtl) != 0) in_.Fail();
      cell->local_seconds = expires_at_;
      return;
    }
    const char* const begin = in_.position();
    cell->local_seconds = TakeLocalSeconds(cell->timestamp, (cell->flags & kOwnTtl) != 0);
    cell->expiry = {begin, in_.position()};
  }

  BodyReader in_;
  uint8_t flags_ = 0;
  bool has_path_ = false;
  Timestamp base_ = kNoTimestamp;
  int64_t expires_at_ = kNoExpiry;
  Timestamp newest_deletion_ = kNoTimestamp;
  Timestamp oldest_deletion_ = std::numeric_limits<Timestamp>::max();
  int64_t first_deletion_seconds_ = kNoExpiry;
  std::string_view times_;
  std::string_view complex_deletions_;
  uint64_t complex_deletion_count_ = 0;
  uint64_t cells_left_ = 0;
  uint64_t column_ = ~uint64_t{0};  // of the last cell; one before 0 at first
  std::string_view path_;
};

// What limits and statistics need to know of a row at a time.
struct RowFacts {
  size_t body_bytes = 0;     // 0: it is malformed
  size_t counted_bytes = 0;  // ApproximateBytes, without the clustering key
  uint32_t dead_cells = 0;
  uint32_t deletions = 0;  // the row tombstone and the complex deletions
  Timestamp newest = kNoTimestamp;
  bool live = false;
  bool has_expired_value = false;  // ExpireRow would change the row.
};
// `bytes` begin with a row body.
RowFacts InspectRow(std::string_view bytes, int64_t now_seconds);

// The cells that a reader needs, as ReadCommand::columns and ReadCommand::elements name them.
struct NeededCells {
  std::span<const ColumnId> columns;
  std::span<const ElementSlice> elements = {};

  bool Has(ColumnId column, std::string_view path) const;
};

// Reduces a row to what a reader needs. A row that is not live stays whole: it has no value. A live row keeps its liveness, its
// tombstone, the needed cells and the tombstones of their columns. If nothing of that is live, it also keeps its first live cell,
// without the value.
//
// That cell is a witness. Two replicas that both return it agree that the row is live after merging, since neither has a tombstone
// over it. "Live on both" would not be enough: each may have deleted the cell that is live on the other.
//
// The result estimates the stored bytes of the other cells.
size_t KeepColumns(const NeededCells& needed, int64_t now_seconds, Row* row);
// The same on the encoded form. Nothing: the row stays as it is, or is malformed, and `*out` is unspecified. It may not notice
// that elements which it leaves out are malformed.
std::optional<size_t> KeepColumns(const NeededCells& needed, int64_t now_seconds,
                                  std::string_view body, std::string* out);

}  // namespace tholos::data
