#include "storage/shards/range_view.h"

#include <span>
#include <utility>

#include "base/check.h"
#include "storage/read/cursor_memory.h"
#include "storage/scan/scan_cursor.h"

namespace tholos::storage {

std::span<const FilePiece> PiecesIn(const SortedRun& run, sstable::TokenInterval tokens) {
  const auto first = FirstPieceFrom(run, tokens.first);
  return {first, std::partition_point(first, run.end(), [tokens](const FilePiece& piece) {
            return piece.tokens.first <= tokens.last;
          })};
}

RangeView::RangeView(base::Sharding sharding, TableViews::Snapshot snapshot,
                     const data::Selection& selection)
    : snapshot_(std::move(snapshot)) {
  THOLOS_CHECK(snapshot_.consistent && !selection.key.has_value());
  if (selection.range.start == tokens_.last && selection.range.end != tokens_.last) return;
  tokens_ = sstable::IntervalOf(selection.range);
  if (selection.after.has_value())
    tokens_.first = std::max(tokens_.first, selection.after->key.token);
  if (tokens_.first > tokens_.last) return;
  std::vector<FilePiece> shared;
  for (int shard = 0; shard < sharding.count; ++shard) {
    const TableView& view = *snapshot_.shards[static_cast<size_t>(shard)];
    const std::optional<data::Token> first =
        sharding.FirstTokenOf(shard, tokens_.first, tokens_.last);
    // A damaged shard may be the keeper of a shared file.
    if (first.has_value() || sharding.striped()) damage_.Update(view.damage);
    for (const SortedRun& run : std::span(view.runs).subspan(view.own_runs))
      for (const FilePiece& piece : PiecesIn(run, tokens_))
        if (piece.file->kept) shared.push_back(piece);
    if (!first.has_value()) continue;
    shards_.push_back(&view);
    first_tokens_.push_back(*first);
  }
  shared_runs_ = PackIntoRuns(std::move(shared));
}

size_t RangeView::runs() const {
  size_t runs = shared_runs_.size();
  for (const TableView* shard : shards_) runs += shard->own_runs;
  return runs;
}

void RangeView::AddScanCursors(const data::DroppedCells& dropped,
                               std::deque<ScanCursor>* cursors) const {
  const uint64_t read_ahead_bytes = kSharedReadAheadBytes / std::max<size_t>(runs(), 1);
  const auto add_runs = [&](std::span<const SortedRun> runs, sstable::TokenInterval tokens) {
    for (const SortedRun& run : runs) {
      for (const auto& [held, file] : PiecesIn(run, tokens)) {
        cursors->emplace_back(file->table, *sstable::Intersection(held, tokens), read_ahead_bytes)
            .may_have_dropped_cells =
            dropped.MayBeIn(file->table->metadata().file_id, file->live.written_as);
      }
    }
  };
  add_runs(shared_runs_, tokens_);
  for (size_t i = 0; i < shards_.size(); ++i) {
    const sstable::TokenInterval tokens{first_tokens_[i], tokens_.last};
    for (const auto& memtable : shards_[i]->memtables)
      cursors->emplace_back(memtable, tokens).may_have_dropped_cells = !dropped.empty();
    add_runs(std::span(shards_[i]->runs).first(shards_[i]->own_runs), tokens);
  }
}

}  // namespace tholos::storage
