// DroppedCells: removes the cells of a table's dropped columns, for reads and for compaction.
//
// Column ids are never reused, so every id below next_column_id that no column has was dropped. A higher id belongs to
// a column that this node has yet to learn of, and its cells stay.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "data/partition.h"
#include "data/schema/schema.h"
#include "data/source.h"

namespace tholos::data {

// A regular value.
class DroppedCells {
 public:
  DroppedCells() = default;
  explicit DroppedCells(const TableSchema& table);

  bool empty() const { return ids_.empty(); }
  bool AreIn(const Row& row) const;
  // The same of a row body. It is also true of a malformed one.
  bool MayBeInBody(std::string_view body) const;

  void RemoveFrom(Row* row) const;
  // This also removes a row of which nothing is left.
  void RemoveFrom(std::optional<Row>* row) const;

  // An SSTable that was written without these cells says so by its file id (docs/internals/format-sstable.md).
  uint64_t MarkFileId(uint64_t file_id, uint64_t generation) const;
  bool MayBeIn(uint64_t file_id, uint64_t generation) const {
    return !empty() && MarkFileId(file_id, generation) != file_id;
  }

 private:
  TableId table_;
  std::vector<ColumnId> ids_;  // ascending
};

}  // namespace tholos::data
