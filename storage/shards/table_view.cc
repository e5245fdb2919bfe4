#include "storage/shards/table_view.h"

#include <iterator>
#include <utility>

#include "base/clock.h"
#include "sstable/compaction.h"

namespace tholos::storage {

std::vector<SortedRun> PackIntoRuns(std::vector<FilePiece> pieces) {
  std::ranges::sort(pieces, {}, [](const FilePiece& piece) { return piece.tokens.first; });
  std::vector<SortedRun> runs;
  for (const FilePiece& piece : pieces) {
    const auto run = std::ranges::find_if(runs, [&piece](const SortedRun& each) {
      return each.back().tokens.last < piece.tokens.first;
    });
    (run == runs.end() ? runs.emplace_back() : *run).push_back(piece);
  }
  return runs;
}

TableView::TableView(std::vector<ViewedFile> all) : files(std::move(all)) {
  std::vector<FilePiece> own;
  std::vector<FilePiece> shared;
  for (const ViewedFile& file : files) {
    const sstable::TableMetadata& metadata = file.table->metadata();
    for (const sstable::TokenInterval& tokens :
         sstable::Intersection(file.live.held, sstable::ContentsOf(metadata)))
      (file.shared ? shared : own).push_back({tokens, &file});
    if (!file.kept) continue;
    bytes += file.bytes;
    raw_bytes += static_cast<uint64_t>(static_cast<double>(file.bytes) /
                                       static_cast<double>(metadata.file_bytes) *
                                       static_cast<double>(metadata.statistics.raw_data_bytes));
    dropped_bytes += file.dropped_bytes;
    if (file.shared) shared_bytes += metadata.file_bytes;
  }
  runs = PackIntoRuns(std::move(own));
  own_runs = runs.size();
  std::ranges::move(PackIntoRuns(std::move(shared)), std::back_inserter(runs));
}

TableViews::TableViews(base::Sharding sharding) : sharding_(sharding) {
  const auto unopened = std::make_shared<TableView>();
  unopened->damage = absl::NotFoundError("storage: not all shards have opened the table yet");
  views_.assign(static_cast<size_t>(sharding.count), unopened);
}

// The former view is destroyed after the lock is released, because that may free a memtable.
void TableViews::Publish(uint32_t shard, TableView::Ptr view) {
  const base::MutexLock lock(&mutex_);
  views_[shard].swap(view);
}

TableView::Ptr TableViews::Of(uint32_t shard) const {
  const base::MutexLock lock(&mutex_);
  return views_[shard];
}

bool TableViews::AddPurgeDemands(PurgeDemands demands) {
  if (demands.empty()) return false;
  const base::MutexLock lock(&mutex_);
  for (auto& [shard, demand] : demands) purge_demands_[shard].Add(std::move(demand));
  has_purge_demands_ = true;
  return true;
}

std::optional<PurgeDemand> TableViews::TakePurgeDemand(uint32_t shard) {
  if (!has_purge_demands_) return std::nullopt;
  const base::MutexLock lock(&mutex_);
  auto taken = purge_demands_.extract(static_cast<int>(shard));
  has_purge_demands_ = !purge_demands_.empty();
  return taken.empty() ? std::nullopt : std::optional(std::move(taken.mapped()));
}

TableViews::Change::Change(std::shared_ptr<TableViews> views) : views_(std::move(views)) {
  const base::MutexLock lock(&views_->mutex_);
  ++views_->changes_;
  ++views_->open_changes_;
}

TableViews::Change::~Change() {
  const base::MutexLock lock(&views_->mutex_);
  --views_->open_changes_;
}

TableViews::Snapshot TableViews::Latest() const {
  const base::MutexLock lock(&mutex_);
  return {views_, changes_, open_changes_ == 0 || !sharding_.striped()};
}

uint64_t TableViews::changes() const {
  const base::MutexLock lock(&mutex_);
  return changes_;
}

base::Task<TableViews::Snapshot> TableViews::Consistent() const {
  Snapshot latest = Latest();
  return latest.consistent ? base::Task<Snapshot>::Ready(std::move(latest)) : AwaitConsistent();
}

base::Task<TableViews::Snapshot> TableViews::AwaitConsistent() const {
  while (true) {
    co_await base::SleepFor(absl::Microseconds(200));
    if (Snapshot latest = Latest(); latest.consistent) co_return latest;
  }
}

}  // namespace tholos::storage
