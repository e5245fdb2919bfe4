#include "storage/shards/range_view.h"

#include <span>
#include <utility>

#include "base/check.h"
#include "storage/scan/scan_cursor.h"
#include "storage/shards/disjoint_source.h"

namespace tholos::storage {
namespace {

std::span<const FilePiece> PiecesIn(const SortedRun& run, sstable::TokenInterval tokens) {
  const auto first = FirstPieceFrom(run, tokens.first);
  return {first, std::partition_point(first, run.end(), [tokens](const FilePiece& piece) {
            return piece.tokens.first <= tokens.last;
          })};
}

}  // namespace

RangeView::RangeView(base::Sharding sharding, TableViews::Snapshot snapshot,
                     data::Selection selection)
    : snapshot_(std::move(snapshot)), selection_(std::move(selection)) {
  THOLOS_CHECK(snapshot_.consistent && !selection_.key.has_value());
  if (selection_.range.start == tokens_.last && selection_.range.end != tokens_.last) return;
  tokens_ = sstable::IntervalOf(selection_.range);
  if (selection_.after.has_value())
    tokens_.first = std::max(tokens_.first, selection_.after->key.token);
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

// Memtables and SSTables are canonical, so one alone needs no merge.
std::unique_ptr<data::PartitionSource> RangeView::Merged(Sources sources) const {
  return sources.size() == 1 ? std::move(sources.front())
                             : data::MergeSources(std::move(sources), selection_.reversed);
}

void RangeView::AddRunSource(const SortedRun& run, sstable::ReadPattern pattern,
                             Sources* sources) const {
  const std::span<const FilePiece> pieces = PiecesIn(run, tokens_);
  if (pieces.empty()) return;
  std::vector<data::Token> firsts(pieces.size());
  std::ranges::transform(pieces, firsts.begin(),
                         [](const FilePiece& piece) { return piece.tokens.first; });
  sources->push_back(JoinDisjoint(firsts, [this, pieces, pattern](size_t i) {
    data::Selection held = selection_;
    held.range = sstable::RangeOf(*sstable::Intersection(pieces[i].tokens, tokens_));
    return pieces[i].file->table->NewSource(std::move(held), pattern);
  }));
}

std::unique_ptr<data::PartitionSource> RangeView::NewSource(sstable::ReadPattern pattern) const {
  Sources all;
  all.push_back(JoinDisjoint(first_tokens_, [this, pattern](size_t i) {
    const TableView& view = *shards_[i];
    Sources sources;
    for (const auto& memtable : view.memtables)
      if (auto source = SharedMemtableSource(memtable, selection_))
        sources.push_back(std::move(source));
    for (const SortedRun& run : std::span(view.runs).first(view.own_runs))
      AddRunSource(run, pattern, &sources);
    return Merged(std::move(sources));
  }));
  for (const SortedRun& run : shared_runs_) AddRunSource(run, pattern, &all);
  return Merged(std::move(all));
}

void RangeView::AddScanCursors(const data::DroppedCells& dropped,
                               std::deque<ScanCursor>* cursors) const {
  const auto add_runs = [&](std::span<const SortedRun> runs, sstable::TokenInterval tokens) {
    for (const SortedRun& run : runs) {
      for (const auto& [held, file] : PiecesIn(run, tokens)) {
        cursors->emplace_back(file->table, *sstable::Intersection(held, tokens))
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
