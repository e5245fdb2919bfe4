#include "storage/purge_watch.h"

#include "base/check.h"
#include "sstable/filter.h"

namespace tholos::storage {

data::Timestamp PurgeWatch::List(data::Token token) {
  data::Timestamp before = std::numeric_limits<data::Timestamp>::max();
  const base::MutexLock lock(&mutex_);
  THOLOS_CHECK(listed_.empty() || listed_.back() <= token) << "partitions are out of order";
  if (listed_.size() < options_.listed_max) {
    listed_.push_back(token);
    return before;
  }
  if (unlisted_before_.has_value()) return *unlisted_before_;
  // Where there are old writes there will be more, and any that is older than this would discard the output.
  const TableView::Ptr view = options_.views->Of(options_.shard);
  for (const auto& memtable : view->memtables) before = std::min(before, memtable->min_timestamp());
  unlisted_before_ = before;
  return before;
}

bool PurgeWatch::MayHavePurged(data::Token token, data::Timestamp shadowed) const {
  const base::MutexLock lock(&mutex_);
  return std::ranges::binary_search(listed_, token) ||
         (unlisted_before_.has_value() && token > listed_.back() && shadowed < *unlisted_before_);
}

data::Timestamp PurgeWatch::PurgeableBefore(const data::DecoratedKey& key) {
  data::Timestamp before = List(key.token);
  const TableView::Ptr view = options_.views->Of(options_.shard);
  for (const auto& memtable : view->memtables) {
    if (memtable->min_timestamp() <= options_.newest_of_inputs && memtable->HasPartition(key) &&
        !options_.faults.Has("purged_above_memtable"))
      before = std::min(before, memtable->min_timestamp());
  }
  const uint64_t hash = sstable::FilterHash(key.key);
  for (const SortedRun& run : view->runs) {
    const auto piece = FirstPieceFrom(run, key.token);
    if (piece == run.end() || piece->tokens.first > key.token) continue;
    const ViewedFile& file = *piece->file;
    const sstable::TableStatistics& statistics = file.table->metadata().statistics;
    if (statistics.min_timestamp >= before ||
        statistics.min_timestamp > options_.newest_of_inputs ||
        statistics.max_local_deletion_seconds < options_.expired_before_seconds ||
        std::ranges::binary_search(options_.inputs, file.live.generation) ||
        options_.faults.Has("purged_above_file") ||
        (!file.kept && options_.faults.Has("purged_above_shared_file")))
      continue;
    if (file.table->MayContain(key, hash)) before = statistics.min_timestamp;
  }
  return before;
}

}  // namespace tholos::storage
