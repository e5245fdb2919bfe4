#include "storage/memtable/row_store.h"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <new>

#include "base/check.h"
#include "base/coding.h"
#include "data/codec.h"
#include "data/encoded_row.h"
#include "data/row_parts.h"

namespace tholos::storage {

// Its body follows it. The body is canonical by itself, and may have what another layer shadows.
struct RowLayer {
  std::string_view body() const { return {reinterpret_cast<const char*>(this + 1), body_bytes}; }

  RowLayer* older = nullptr;
  uint64_t weight = 0;
  uint32_t body_bytes = 0;
  data::ColumnId heaviest_column = 0;
  data::Timestamp newest_of_heaviest = data::kNoTimestamp;
};

namespace {

// A weight is the cost of a merge, in bytes that are copied. Layers make reads dearer, so a row stays in one piece for as long
// as merging it takes about three microseconds.
constexpr uint64_t kCellWeight = 128;
constexpr uint64_t kLightRowWeightMax = 8192;
constexpr uint64_t kLightLayerWeightMax = 2048;
constexpr uint64_t kLayerGrowth = 4;

uint64_t WeightOf(const data::CellView& cell) {
  return kCellWeight + cell.path.size() + cell.value.size();
}

uint64_t WeightOf(const data::RowParts& row) {
  uint64_t weight = 0;
  for (const data::CellView& cell : row.cells) weight += WeightOf(cell);
  return weight;
}

// It is an upper bound, and needs no walk.
uint64_t WeightOf(std::string_view body) {
  return body.size() + (kCellWeight * data::RowWalk(body).cells_left());
}

bool IsWorthMerging(uint64_t older_weight, uint64_t newer_weight,
                    uint64_t light_weight_max = kLightLayerWeightMax) {
  return older_weight <= std::max(light_weight_max, kLayerGrowth * newer_weight);
}

bool RemovesHeaviestColumn(const data::RowParts& update, const RowLayer& layer) {
  const data::Timestamp newest = layer.newest_of_heaviest;
  return update.deletion.Covers(newest) ||
         std::ranges::any_of(update.complex_deletions,
                             [&](const data::ComplexDeletion& each) {
                               return each.column == layer.heaviest_column &&
                                      each.deletion.Covers(newest);
                             }) ||
         std::ranges::any_of(update.cells, [&](const data::CellView& cell) {
           return cell.column == layer.heaviest_column && cell.path.empty() &&
                  cell.timestamp > newest;
         });
}

void MergeBodyInto(data::RowParts* into, std::string_view body) {
  data::RowParts from;
  data::ViewRowBody(body, &from);
  data::MergeInto(into, from);
}

}  // namespace

RowLayer* StoredRow::newest_layer() const {
  return has_layers() ? base::LoadNative<RowLayer*>(bytes_ + clustering_bytes_) : nullptr;
}

void StoredRow::View(data::RowParts* parts) const {
  if (!has_layers()) return data::ViewRowBody(plain_body(), parts);
  const RowLayer* layer = newest_layer();
  data::ViewRowBody(layer->body(), parts);
  while ((layer = layer->older) != nullptr) MergeBodyInto(parts, layer->body());
}

std::string_view StoredRow::MergeLayers(std::string* scratch) const {
  data::RowParts parts;
  View(&parts);
  scratch->clear();
  data::EncodeRowBody(parts, scratch);
  return *scratch;
}

void StoredRow::Decode(data::Row* row) const {
  row->clustering.assign(key());
  if (has_layers()) {
    data::RowParts parts;
    View(&parts);
    return data::CopyRow(parts, row);
  }
  base::Reader in(plain_body());
  THOLOS_CHECK(data::DecodeRowBody(&in, row).ok() && in.AtEnd()) << "it was checked before";
}

// No bytes of a body mean layers.
StoredRow* RowStore::Allocate(std::string_view clustering, size_t body_bytes) {
  auto* row = reinterpret_cast<StoredRow*>(
      arena_.Allocate(offsetof(StoredRow, bytes_) + clustering.size() +
                      (body_bytes == 0 ? sizeof(RowLayer*) : body_bytes)));
  row->body_bytes_ = static_cast<uint32_t>(body_bytes);
  row->clustering_bytes_ = static_cast<uint16_t>(clustering.size());
  std::copy_n(clustering.begin(), clustering.size(), row->bytes_);
  return row;
}

void RowStore::Free(StoredRow* row) {
  arena_.Free(reinterpret_cast<char*>(row),
              offsetof(StoredRow, bytes_) + row->clustering_bytes_ +
                  (row->has_layers() ? sizeof(RowLayer*) : row->body_bytes_));
}

StoredRow* RowStore::New(std::string_view clustering, std::string_view body) {
  THOLOS_CHECK(!body.empty());
  StoredRow* row = Allocate(clustering, body.size());
  std::copy_n(body.begin(), body.size(), row->bytes_ + clustering.size());
  return row;
}

StoredRow* RowStore::WithBody(StoredRow* row, std::string_view body) {
  if (row->body_bytes_ == body.size()) {
    std::copy_n(body.begin(), body.size(), row->bytes_ + row->clustering_bytes_);
    return row;
  }
  StoredRow* other = New(row->key(), body);
  Free(row);
  return other;
}

StoredRow* RowStore::WithLayers(StoredRow* row, RowLayer* newest) {
  StoredRow* layered = row->has_layers() ? row : Allocate(row->key(), 0);
  if (layered != row) Free(row);
  std::memcpy(layered->bytes_ + layered->clustering_bytes_, static_cast<const void*>(&newest),
              sizeof(RowLayer*));
  return layered;
}

RowLayer* RowStore::NewLayer(std::string_view body, const data::RowParts& parts, RowLayer* older) {
  char* const piece = arena_.Allocate(sizeof(RowLayer) + body.size());
  std::copy_n(body.begin(), body.size(), piece + sizeof(RowLayer));
  auto* layer =
      new (piece) RowLayer{.older = older, .body_bytes = static_cast<uint32_t>(body.size())};
  uint64_t heaviest = 0;
  for (const auto* cell = parts.cells.begin(); cell != parts.cells.end();) {
    const data::ColumnId column = cell->column;
    uint64_t weight = 0;
    data::Timestamp newest = data::kNoTimestamp;
    for (; cell != parts.cells.end() && cell->column == column; ++cell) {
      weight += WeightOf(*cell);
      newest = std::max(newest, cell->timestamp);
    }
    layer->weight += weight;
    if (weight <= heaviest) continue;
    heaviest = weight;
    layer->heaviest_column = column;
    layer->newest_of_heaviest = newest;
  }
  return layer;
}

void RowStore::FreeLayers(RowLayer* newest, const RowLayer* kept) {
  while (newest != kept) {
    RowLayer* const older = newest->older;
    arena_.Free(reinterpret_cast<char*>(newest), sizeof(RowLayer) + newest->body_bytes);
    newest = older;
  }
}

std::string_view RowStore::Encode(const data::RowParts& parts) {
  scratch_.clear();
  data::EncodeRowBody(parts, &scratch_);
  rewritten_bytes_ += scratch_.size();
  return scratch_;
}

// No budget counts it, and every memtable has one.
void RowStore::TrimScratch() {
  if (scratch_.capacity() > 2 * kLightRowWeightMax) std::string().swap(scratch_);
}

StoredRow* RowStore::Merged(StoredRow* row, const data::RowView& update) {
  const std::string_view plain = row->plain_body();
  if (!row->has_layers() && data::Supersedes(update, plain)) return WithBody(row, update.body);
  data::RowParts parts;
  data::ViewRowBody(update.body, &parts);
  if (row->has_layers()) {
    row = MergedIntoLayers(row, &parts);
  } else if (IsWorthMerging(WeightOf(plain), WeightOf(update.body), kLightRowWeightMax)) {
    MergeBodyInto(&parts, plain);
    row = WithBody(row, Encode(parts));
  } else {
    data::RowParts older;
    data::ViewRowBody(plain, &older);
    row = MergedIntoLayers(WithLayers(row, NewLayer(plain, older, nullptr)), &parts);
  }
  TrimScratch();
  return row;
}

StoredRow* RowStore::MergedIntoLayers(StoredRow* row, data::RowParts* update) {
  RowLayer* const newest = row->newest_layer();
  int to_free = 0;
  int depth = 0;
  for (const RowLayer* layer = newest; layer != nullptr; layer = layer->older) {
    ++depth;
    if (RemovesHeaviestColumn(*update, *layer)) to_free = depth;
  }
  RowLayer* kept = newest;
  while (kept != nullptr && (to_free-- > 0 || IsWorthMerging(kept->weight, WeightOf(*update)))) {
    MergeBodyInto(update, kept->body());
    kept = kept->older;
  }
  const std::string_view body = Encode(*update);
  row = kept == nullptr ? WithBody(row, body) : WithLayers(row, NewLayer(body, *update, kept));
  FreeLayers(newest, kept);
  return row;
}

StoredRow* RowStore::Covered(StoredRow* row, const data::Deletion& covering) {
  data::RowParts parts;
  row->View(&parts);
  data::ApplyDeletion(&parts, covering);
  RowLayer* const layers = row->newest_layer();
  if (parts.IsEmpty()) {
    Free(row);
    row = nullptr;
  } else {
    row = WithBody(row, Encode(parts));
  }
  FreeLayers(layers, nullptr);
  TrimScratch();
  return row;
}

}  // namespace tholos::storage
