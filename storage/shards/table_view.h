// TableView: the memtables and SSTables that one shard has of a table, as an immutable value for all shards.
//
// A shard publishes a new view whenever that set changes, in the same turn of its loop. The latest view therefore has every
// acknowledged write.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "base/sharding.h"
#include "sstable/reader.h"
#include "storage/dead_reads.h"
#include "storage/manifest.h"
#include "storage/memtable/memtable.h"

namespace tholos::storage {

struct ViewedFile {
  std::shared_ptr<const sstable::SSTable> table;
  LiveTable live;
  uint64_t bytes = 0;  // of what is held
  uint64_t dropped_bytes = 0;
  bool shared = false;
  bool kept = true;  // by this shard (ownership.h)
};

// One interval of a file's live tokens.
struct FilePiece {
  sstable::TokenInterval tokens;
  const ViewedFile* file = nullptr;
};

// The pieces ascend and do not overlap, so a read needs one of them at a time.
using SortedRun = std::vector<FilePiece>;
// Returns as few runs as possible.
std::vector<SortedRun> PackIntoRuns(std::vector<FilePiece> pieces);
// Returns the first piece that does not end before the token.
inline SortedRun::const_iterator FirstPieceFrom(const SortedRun& run, data::Token token) {
  return std::ranges::partition_point(
      run, [token](const FilePiece& piece) { return piece.tokens.last < token; });
}

struct TableView {
  using Ptr = std::shared_ptr<const TableView>;
  explicit TableView(std::vector<ViewedFile> all = {});
  TableView(const TableView&) = delete;

  const std::vector<ViewedFile> files;
  std::vector<SortedRun>
      runs;  // The first `own_runs` have no shared file, and the others only such.
  size_t own_runs = 0;
  // These are sums over the kept files.
  uint64_t bytes = 0;
  uint64_t raw_bytes = 0;  // before compression
  uint64_t dropped_bytes = 0;
  uint64_t shared_bytes = 0;

  std::vector<std::shared_ptr<const Memtable>> memtables;
  absl::Status damage;
  bool compacts_by_itself = true;
};

// The latest views of all shards. Thread-safe.
class TableViews {
 public:
  explicit TableViews(base::Sharding sharding);
  const base::Sharding& sharding() const { return sharding_; }

  void Publish(uint32_t shard, TableView::Ptr view);
  TableView::Ptr Of(uint32_t shard) const;

  // A read of a token range passes the tombstones of any shard, and leaves that here for it. False: there are no demands.
  bool AddPurgeDemands(PurgeDemands demands);
  std::optional<PurgeDemand> TakePurgeDemand(uint32_t shard);

  // A shared file holds rows whose tombstones are in other shards' files. While it comes or goes, on one shard after another, the
  // views do not fit together. A Change spans that time.
  class Change {
   public:
    explicit Change(std::shared_ptr<TableViews> views);
    Change(const Change&) = delete;
    ~Change();

   private:
    const std::shared_ptr<TableViews> views_;
  };

  struct Snapshot {
    std::vector<TableView::Ptr> shards;
    uint64_t changes = 0;  // So many had begun.
    bool consistent = true;
  };
  Snapshot Latest() const;
  // Waits until no Change is open. The task is ready if there is none.
  base::Task<Snapshot> Consistent() const;
  uint64_t changes() const;

 private:
  base::Task<Snapshot> AwaitConsistent() const;

  const base::Sharding sharding_;
  mutable base::Mutex mutex_;
  std::vector<TableView::Ptr> views_ ABSL_GUARDED_BY(mutex_);
  uint64_t changes_ ABSL_GUARDED_BY(mutex_) = 0;
  int open_changes_ ABSL_GUARDED_BY(mutex_) = 0;
  PurgeDemands purge_demands_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> has_purge_demands_ = false;
};

}  // namespace tholos::storage
