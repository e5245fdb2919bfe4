#include "data/dropped_cells.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/status_macros.h"

namespace tholos::data {
namespace {

class SourceWithoutDropped final : public PartitionSource {
 public:
  SourceWithoutDropped(DroppedCells dropped, std::unique_ptr<PartitionSource> source)
      : dropped_(std::move(dropped)), source_(std::move(source)) {}

  base::Task<absl::StatusOr<bool>> NextPartition() override {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool more, co_await source_->NextPartition());
    if (!more) co_return false;
    header_ = source_->partition();
    dropped_.RemoveFrom(&header_.static_row);
    co_return true;
  }
  base::Task<absl::StatusOr<Item>> NextItem() override {
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(const Item item, co_await source_->NextItem());
      if (item != Item::kRow) co_return item;
      dropped_.RemoveFrom(&row());
      if (!row().IsEmpty()) co_return item;
    }
  }
  const PartitionHeader& partition() const override { return header_; }
  Row& row() override { return source_->row(); }
  const DeletionChange& change() const override { return source_->change(); }

 private:
  const DroppedCells dropped_;
  const std::unique_ptr<PartitionSource> source_;
  PartitionHeader header_;
};

}  // namespace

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

std::unique_ptr<PartitionSource> DroppedCells::Filter(
    std::unique_ptr<PartitionSource> source) const {
  if (empty()) return source;
  return std::make_unique<SourceWithoutDropped>(*this, std::move(source));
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
