// RowStore: the rows of a memtable, as pieces of its arena. A write costs what it changes, and not what the row holds.
//
// An ordinary row is one encoded body, and a write is merged into it. That would be quadratic for a growing collection, or for a
// counter beside a large value. A heavy row is therefore a stack of bodies, called layers, which readers merge:
//
//   write -> [ 20 cells ]  [ 150 cells ]  [ 9,000 cells ]
//              newest                        oldest
//
// A write is merged with the newest layer while that is light, or at most four times as heavy as what has been merged so far.
// Weights thus grow fourfold from layer to layer: n cells have O(log n) layers, and each cell is rewritten O(log n) times. A write
// that deletes or replaces the heaviest column of a layer is merged with that layer at once, which frees it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "data/mutation_view.h"
#include "data/partition.h"
#include "storage/memtable/arena.h"

namespace tholos::data {
struct RowParts;
}

namespace tholos::storage {

struct RowLayer;

class StoredRow {
 public:
  std::string_view key() const { return {bytes_, clustering_bytes_}; }
  // As data/codec.h encodes it. It is in `*scratch` if the row has layers.
  std::string_view Body(std::string* scratch) const {
    return has_layers() ? MergeLayers(scratch) : plain_body();
  }
  // It is empty if the row has layers, and otherwise directly follows the key.
  std::string_view plain_body() const { return {bytes_ + clustering_bytes_, body_bytes_}; }
  // All of it.
  void Decode(data::Row* row) const;

 private:
  friend class RowStore;
  bool has_layers() const { return body_bytes_ == 0; }
  // With layers, the address of the newest one stands in place of the body.
  RowLayer* newest_layer() const;
  void View(data::RowParts* parts) const;
  std::string_view MergeLayers(std::string* scratch) const;

  uint32_t body_bytes_;
  uint16_t clustering_bytes_;
  char bytes_[];
};

// A function that returns a row has freed the one that it was given, unless it returns the same.
class RowStore {
 public:
  explicit RowStore(Arena& arena) : arena_(arena) {}

  // `body` is canonical and not empty.
  StoredRow* New(std::string_view clustering, std::string_view body);
  // `update` is canonical and not empty.
  StoredRow* Merged(StoredRow* row, const data::RowView& update);
  // Null: nothing is left.
  StoredRow* Covered(StoredRow* row, const data::Deletion& covering);

  // The bytes that merges have encoded.
  uint64_t rewritten_bytes() const { return rewritten_bytes_; }

 private:
  StoredRow* Allocate(std::string_view clustering, size_t body_bytes);
  // It leaves the layers alone.
  void Free(StoredRow* row);
  StoredRow* WithBody(StoredRow* row, std::string_view body);
  StoredRow* WithLayers(StoredRow* row, RowLayer* newest);
  StoredRow* MergedIntoLayers(StoredRow* row, data::RowParts* update);
  RowLayer* NewLayer(std::string_view body, const data::RowParts& parts, RowLayer* older);
  void FreeLayers(RowLayer* newest, const RowLayer* kept);
  // It is valid until the next call of this or of TrimScratch.
  std::string_view Encode(const data::RowParts& parts);
  void TrimScratch();

  Arena& arena_;
  std::string scratch_;
  uint64_t rewritten_bytes_ = 0;
};

}  // namespace tholos::storage
