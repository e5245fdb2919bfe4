// RowParts: a row whose paths and values stay where they are, in a request or in an encoded row body.
//
// It has the members of Row, without the clustering key, and obeys the same merge law and encoding. Statements build their rows in
// it, and memtables merge in it. A row of ordinary size allocates nothing.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "data/partition.h"

namespace tholos::data {

// The members mean what those of Cell do.
struct CellView {
  static CellView Of(const Cell& cell) {
    return {cell.column,    cell.ttl_seconds, cell.timestamp, cell.local_seconds,
            cell.tombstone, cell.path,        cell.value};
  }
  bool expiring() const { return ttl_seconds != 0; }
  bool LiveAt(int64_t now_seconds) const {
    return !tombstone && (!expiring() || now_seconds < local_seconds);
  }

  ColumnId column = 0;
  int32_t ttl_seconds = 0;
  Timestamp timestamp = kNoTimestamp;
  int64_t local_seconds = kNoExpiry;
  bool tombstone = false;
  std::string_view path = {};
  std::string_view value = {};
};

struct RowParts {
  bool IsEmpty() const {
    return liveness.empty() && deletion.live() && complex_deletions.empty() && cells.empty();
  }

  Liveness liveness;
  Deletion deletion;
  absl::InlinedVector<ComplexDeletion, 4> complex_deletions;
  absl::InlinedVector<CellView, 32> cells;
};

// `*row` refers to `body` afterwards. REQUIRES: the body is well formed.
void ViewRowBody(std::string_view body, RowParts* row);
// The same without the cells.
void ViewRowHead(std::string_view body, RowParts* row);
// It appends.
void EncodeRowBody(const RowParts& row, std::string* out);
// Leaves `to->clustering` alone.
void CopyRow(const RowParts& from, Row* to);

// These do what the functions for Row do.
void MergeInto(RowParts* into, const RowParts& from);
void ApplyDeletion(RowParts* row, Deletion covering);
// Puts cells and complex deletions that were added in any order into theirs. Two versions of one are reconciled.
void SortParts(RowParts* row);

}  // namespace tholos::data
