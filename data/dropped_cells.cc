#include "data/dropped_cells.h"

#include <algorithm>
#include <string>

#include "base/checksum.h"
#include "base/coding.h"
#include "data/encoded_row.h"

namespace tholos::data {

DroppedCells::DroppedCells(const TableSchema& table) : table_(table.id) {
  if (table.dropped_columns.empty()) return;
  for (ColumnId id = 0; id < table.next_column_id; ++id)
    if (table.FindById(id) == nullptr) ids_.push_back(id);
}

bool DroppedCells::AreIn(const Row& row) const {
  const auto is_dropped = [this](const auto& part) {
    return std::ranges::binary_search(ids_, part.column);
  };
  return std::ranges::any_of(row.cells, is_dropped) ||
         std::ranges::any_of(row.complex_deletions, is_dropped);
}

void DroppedCells::RemoveFrom(Row* row) const {
  if (empty()) return;
  const auto is_dropped = [this](const auto& part) {
    return std::ranges::binary_search(ids_, part.column);
  };
  std::erase_if(row->cells, is_dropped);
  std::erase_if(row->complex_deletions, is_dropped);
}

void DroppedCells::RemoveFrom(std::optional<Row>* row) const {
  if (!row->has_value()) return;
  RemoveFrom(&**row);
  if ((*row)->IsEmpty()) row->reset();
}

bool DroppedCells::MayBeInBody(std::string_view body) const {
  RowWalk walk(body);
  BodyReader deletions(walk.complex_deletions());
  for (uint64_t i = 0, id = 0; i < walk.complex_deletion_count() && walk.ok(); ++i, ++id) {
    id += deletions.Varint();
    if (std::ranges::binary_search(ids_, static_cast<ColumnId>(id))) return true;
    deletions.Varint();
    deletions.Varint();
  }
  for (EncodedCell cell; walk.Next(&cell);)
    if (std::ranges::binary_search(ids_, cell.column)) return true;
  return !walk.ok();
}

uint64_t DroppedCells::MarkFileId(uint64_t file_id, uint64_t generation) const {
  constexpr uint64_t kRandomBits = (uint64_t{1} << 24) - 1;
  if (empty()) return file_id;
  // The table and the generation keep the ids of two files as unlikely to be equal as random ones.
  std::string bytes(table_.AsBytes());
  base::PutFixed64(&bytes, generation);
  base::PutFixed64(&bytes, file_id & kRandomBits);
  for (const ColumnId id : ids_) base::PutVarint(&bytes, id);
  return (file_id & kRandomBits) | (base::ContentHash128(bytes).low & ~kRandomBits);
}

}  // namespace tholos::data
