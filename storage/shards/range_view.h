// RangeView: what all shards have of a token range of a table, for one shard to read.
//
// A range crosses many stripes, and in a small table every row may lie in another one. A read therefore does not visit the
// shards. It reads their SSTables, which are immutable, and their memtables, which have a lock for that. Limits and digests then
// apply to one stream of rows, and do not depend on the sharding.
#pragma once

#include <deque>
#include <span>
#include <vector>

#include "data/dropped_cells.h"
#include "storage/shards/table_view.h"

namespace tholos::storage {

class ScanCursor;

std::span<const FilePiece> PiecesIn(const SortedRun& run, sstable::TokenInterval tokens);

class RangeView {
 public:
  // REQUIRES: the snapshot is consistent, and the selection has no key.
  RangeView(base::Sharding sharding, TableViews::Snapshot snapshot,
            const data::Selection& selection);
  RangeView(const RangeView&) = delete;

  // Unless it is OK, files are missing and nothing may be read.
  const absl::Status& damage() const { return damage_; }
  sstable::TokenInterval tokens() const { return tokens_; }
  // These are the shards that have tokens in the range, and the first such token of each.
  const std::vector<const TableView*>& shards() const { return shards_; }
  const std::vector<data::Token>& first_tokens() const { return first_tokens_; }
  // The files that hold tokens of several shards.
  const std::vector<SortedRun>& shared_runs() const { return shared_runs_; }
  // So many files can be open at once.
  size_t runs() const;
  void AddScanCursors(const data::DroppedCells& dropped, std::deque<ScanCursor>* cursors) const;

 private:
  const TableViews::Snapshot snapshot_;
  sstable::TokenInterval tokens_;
  std::vector<const TableView*> shards_;
  std::vector<data::Token> first_tokens_;
  std::vector<SortedRun> shared_runs_;
  absl::Status damage_;
};

}  // namespace tholos::storage
