// PurgeWatch: tells one step of a compaction which tombstones it may purge, and notices writes that make its purges unsafe.
//
// A tombstone must stay while a memtable, or an SSTable outside the compaction, may have something older of the same partition.
// Memtables are asked for the key, and SSTables through their Bloom filters. A filter that is not loaded answers "maybe".
//
// An old write can come at any time. The compaction lists a partition and then looks at the table, while the shard applies a write
// and then looks at the list. So one of them sees the other:
//
//   compaction                 list p, look: nothing old     list q, look: the write, so q's tombstones stay
//   shard        old write to q                          old write to p: it is listed, so the output is discarded
//
// Old writes to other partitions, such as those of a backfill or of the batchlog, keep no tombstone. purge_guard.h covers the
// time from the last check to the installation.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "base/seeded_bugs.h"
#include "data/partition.h"
#include "storage/shards/table_view.h"

namespace tholos::storage {

class PurgeWatch {
 public:
  struct Options {
    std::shared_ptr<const TableViews> views;
    uint32_t shard = 0;
    std::vector<uint64_t> inputs;  // generations, ascending
    data::Timestamp newest_of_inputs = data::kNoTimestamp;
    // A file in which everything has expired or was deleted before this second has nothing to shadow.
    int64_t expired_before_seconds = 0;
    // The list takes 8 bytes for each. Of further partitions, only tombstones older than all memtables are purged.
    size_t listed_max = size_t{1} << 20;
    base::SeededBugs faults = {};
  };
  explicit PurgeWatch(Options options) : options_(std::move(options)) {}

  // sstable::PurgeableBefore. It is for the compaction's loop, and all else is for the shard.
  data::Timestamp PurgeableBefore(const data::DecoratedKey& key);

  // The write is in a memtable already.
  void NoteWrite(data::Token token, data::Timestamp min_timestamp) {
    if (min_timestamp <= options_.newest_of_inputs && MayHavePurged(token, min_timestamp))
      NoteAnywhere(min_timestamp);
  }
  // Data has come of which the partitions are not known.
  void NoteAnywhere(data::Timestamp min_timestamp) { oldest_ = std::min(oldest_, min_timestamp); }
  // Whether nothing has come that such a tombstone could have shadowed.
  bool IsSafe(data::Timestamp newest_purged) const { return newest_purged < oldest_; }

 private:
  // Only tombstones that are older than the result may be purged.
  data::Timestamp List(data::Token token);
  bool MayHavePurged(data::Token token, data::Timestamp shadowed) const;

  const Options options_;
  data::Timestamp oldest_ = std::numeric_limits<data::Timestamp>::max();
  mutable base::Mutex mutex_;
  std::vector<data::Token> listed_ ABSL_GUARDED_BY(mutex_);                 // ascending
  std::optional<data::Timestamp> unlisted_before_ ABSL_GUARDED_BY(mutex_);  // once the list is full
};

}  // namespace tholos::storage
