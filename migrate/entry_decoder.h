// Decodes the entries of Data.db from memory. Sizes and times are vints, and times are differences to
// the header's bases, except in a partition's deletion.
//
//   partition   key with a 2-byte length, deletion, {row | marker}..., the flags 0x01
//   row         flags, [more flags], clustering, size, previous size, [liveness], [deletion],
//               [missing columns], cells
//   marker      the flags 0x02, kind, count:2, clustering, size, previous size, deletion, [deletion]
//   cell        flags, [timestamp], [local time], [TTL], [path], [value]
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

#include "migrate/cursor.h"
#include "migrate/entry.h"
#include "migrate/statistics.h"

namespace tholos::migrate {

// An entry is decoded in one piece, so these two bound the reader's memory.
inline constexpr uint64_t kEntryBytesMax = 256 << 20;
inline constexpr size_t kRowCellsMax = 4 << 20;

// What the columns of user types are that the header does not call frozen (Version::may_omit_frozen).
enum class UserTypes : uint8_t { kMultiCell, kFrozen };

class EntryDecoder {
 public:
  struct Result {
    size_t bytes = 0;          // of the entry; 0 if the input ends within it, or if it is malformed
    std::string_view problem;  // why it is malformed
  };

  // `header` outlives the decoder.
  explicit EntryDecoder(const Header& header);

  // Without this, the first row that is well-formed in only one meaning decides it for the file.
  void Assume(UserTypes user_types);

  // Decodes the entry at the front of `bytes`, and expects its successor next. If the input is too
  // short, call it again with more.
  Result Decode(std::string_view bytes, Entry* entry);
  bool in_partition() const { return previous_ != Entry::Kind::kPartitionEnd; }

 private:
  void TakePartition(Cursor& in, Entry* entry) const;
  void TakeMarker(Cursor& in, Entry* entry);
  void TakeRow(Cursor& in, uint8_t flags, Entry* entry);
  void TakeClustering(Cursor& in, size_t count, Entry* entry);
  Cursor TakeBody(Cursor& in);
  void TakePresentColumns(Cursor& in, bool all, uint32_t first, uint32_t count);
  bool TakeCells(Cursor in, UserTypes user_types, bool has_complex_deletions, Entry* entry);
  bool TakeCell(Cursor& in, uint32_t column, bool has_path, Entry* entry) const;
  data::Timestamp TakeTimestamp(Cursor& in) const;
  int64_t TakeLocalSeconds(Cursor& in) const;
  int32_t TakeTtl(Cursor& in) const;
  data::Deletion TakeDeletion(Cursor& in) const;

  const Header& header_;
  // The indexes of the columns in the order of their cells, for each meaning of UserTypes.
  std::array<std::vector<uint32_t>, 2> cell_orders_;
  UserTypes user_types_ = UserTypes::kMultiCell;
  bool user_types_known_ = true;
  Entry::Kind previous_ = Entry::Kind::kPartitionEnd;
  bool in_range_ = false;
  std::string_view problem_;
  std::vector<uint32_t> present_;  // the columns of the row, as positions in the cell order
};

}  // namespace tholos::migrate
