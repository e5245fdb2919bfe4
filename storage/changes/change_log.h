// ChangeLog: the keys that this node has written to one table, in the order in which it applied them.
//
//   commit log group ─> memtable
//          └──────────> tail (any shard) ─> segments of 1 MiB (shard 0) ─> changes/<offset>.log, changes/state
//
// A write waits for no sync of this log. Its entry is derived from its commit log record, so a replay creates it
// again, and a flush syncs this log before the record may be discarded. An entry is thus as durable as its write.
//
// Confined to shard 0, except where noted.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/async/semaphore.h"
#include "base/job_runner.h"
#include "base/mutex.h"
#include "data/schema/cdc.h"
#include "storage/changes/entry.h"
#include "storage/changes/log_state.h"
#include "storage/directories.h"
#include "storage/engine.h"

namespace tholos::storage {

class ChangeLog : public std::enable_shared_from_this<ChangeLog> {
 public:
  struct Options {
    std::string directory;
    data::TableId table;
    Layout layout;
    data::CdcLimits limits;
    base::SeededBugs faults;
  };
  // If the state is damaged or belongs to another table, the log starts empty. No earlier position is valid then.
  static base::Task<absl::StatusOr<std::shared_ptr<ChangeLog>>> Open(Options options,
                                                                     EngineDeps deps);
  // Afterwards it writes nothing more. It does not sync.
  base::Task<void> Close();

  // The next six are for any shard.

  // Adds all writes to this table of one commit log group. They must be readable before the shard yields.
  void Append(uint32_t shard, LogPosition group, std::span<const data::MutationView* const> writes);
  // The same for a write that is replayed, unless the log had it when it was opened.
  void Replay(uint32_t shard, LogPosition group, std::span<const data::MutationView* const> writes);
  void Mark(const ChangeMarker& marker);
  // Makes all entries so far durable.
  base::Task<absl::Status> Sync();
  LogPosition covered_at_open(uint32_t shard) const { return covered_at_open_[shard]; }
  bool is_new() const { return is_new_; }

  // All shards have replayed their commit logs.
  void EndReplay();
  // If the node crashes between these two, the next start marks the whole table as reloaded.
  base::Task<absl::Status> BeginLoad();
  void EndLoad();
  void SetLimits(data::CdcLimits limits) { options_.limits = limits; }

  ChangePosition End();
  // Returns the offset that continues `position`, or nothing if the node has lost what came before it.
  std::optional<uint64_t> Resolve(ChangePosition position) const;
  // Visits the markers and the writes to `tokens` until `visit` returns false, and returns where to go on. It
  // also stops after reading a few files. kOutOfRange: entries from this offset on have expired or are damaged.
  using Visit = absl::FunctionRef<bool(uint64_t offset, const ChangeEntry&)>;
  base::Task<absl::StatusOr<uint64_t>> Scan(uint64_t offset, sstable::TokenInterval tokens,
                                            Visit visit);
  // Returns when there are entries from `offset` on, or after Interrupt or Close.
  base::Task<void> WaitForEntries(uint64_t offset);
  void Interrupt() { collected_.Pulse(); }
  bool closed() const { return closed_; }
  const std::string& directory() const { return options_.directory; }

 private:
  struct Segment {
    uint64_t start = 0;
    ChangeLogState::Segment stored;  // what its file has
    uint64_t bytes = 0;
    int64_t oldest_seconds = 0;
    int64_t newest_seconds = 0;
    bool sealed = false;
    bool damaged = false;
    std::string data;  // It may be evicted once the segment is sealed and stored.
    base::MonotonicTime used;
    // A Bloom filter of its tokens, which the first scan for a single partition builds.
    std::vector<uint64_t> filter;
  };
  using SegmentPtr = std::shared_ptr<Segment>;

  ChangeLog(Options options, EngineDeps deps);
  base::Task<absl::Status> Recover();
  void NotifyHome() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Moves the tail into the segments.
  void Collect();
  base::Task<absl::Status> Run();
  void Expire();
  void DropOldest();
  base::Task<absl::Status> SyncHere();
  base::Task<absl::Status> Store(SegmentPtr segment, uint64_t bytes);
  base::Task<absl::Status> RemoveUnlisted(uint64_t first);
  std::string PathOf(const Segment& segment) const;
  // change_log_scan.cc
  base::Task<absl::Status> Load(SegmentPtr segment);
  void Evict();

  Options options_;
  const EngineDeps deps_;
  base::Loop& home_;
  base::Gauge& bytes_gauge_;
  std::vector<LogPosition> covered_at_open_;
  bool is_new_ = true;
  std::atomic<bool> closed_ = false;

  base::Mutex mutex_;
  std::string tail_ ABSL_GUARDED_BY(mutex_);
  std::vector<LogPosition> tail_covers_ ABSL_GUARDED_BY(mutex_);
  bool awaited_ ABSL_GUARDED_BY(mutex_) = false;
  bool posted_ ABSL_GUARDED_BY(mutex_) = false;

  std::deque<SegmentPtr> segments_;  // They cover [first_, end_).
  uint64_t first_ = 0;
  uint64_t end_ = 0;
  uint64_t synced_end_ = 0;
  std::optional<uint64_t> removed_before_;
  std::vector<LogPosition> covered_;
  std::vector<ChangeLogState::Run> runs_;
  int loads_ = 0;
  bool dirty_ = true;
  base::Event collected_;
  base::Event sync_wanted_;
  base::Semaphore syncing_{1};
  base::Semaphore reading_{1};
  base::JobRunner jobs_{deps_.metrics, deps_.log};
};

}  // namespace tholos::storage
