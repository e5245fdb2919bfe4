// RangeView: what all shards have of a token range of a table, for one shard to read.
//
// A range crosses many stripes, and in a small table every row may lie in another one. A read therefore does not visit the
// shards. It reads their SSTables, which are immutable, and their memtables, which have a lock for that. Limits and digests then
// apply to one stream of rows, and do not depend on the sharding.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "data/dropped_cells.h"
#include "storage/shards/table_view.h"

namespace tholos::storage {

class ScanCursor;

class RangeView {
 public:
  // REQUIRES: the snapshot is consistent, and the selection has no key.
  RangeView(base::Sharding sharding, TableViews::Snapshot snapshot, data::Selection selection);
  RangeView(const RangeView&) = delete;

  // Unless it is OK, files are missing and nothing may be read.
  const absl::Status& damage() const { return damage_; }
  // The view outlives the source.
  std::unique_ptr<data::PartitionSource> NewSource(sstable::ReadPattern pattern) const;
  void AddScanCursors(const data::DroppedCells& dropped, std::deque<ScanCursor>* cursors) const;

 private:
  using Sources = std::vector<std::unique_ptr<data::PartitionSource>>;

  void AddRunSource(const SortedRun& run, sstable::ReadPattern pattern, Sources* sources) const;
  std::unique_ptr<data::PartitionSource> Merged(Sources sources) const;

  const TableViews::Snapshot snapshot_;
  const data::Selection selection_;
  sstable::TokenInterval tokens_;
  // These are the shards that have tokens in the range, and the first such token of each.
  std::vector<const TableView*> shards_;
  std::vector<data::Token> first_tokens_;
  std::vector<SortedRun> shared_runs_;
  absl::Status damage_;
};

}  // namespace tholos::storage
