// One budget for the disk of a node, over all shards and modules. disk_space.h has its rules.
//
// Everything writes through files(use), where a file grows only after the budget has granted the bytes. Writes to tables are
// admitted before the commit log, and a compaction reserves its peak before it starts. The free space is measured again
// after each unit that is written, and before each refusal.
//
// The file `reserve` in the directory keeps the reserve from other programs. It counts as available, and shrinks by just
// what the node writes when the file system is nearly full. What the node then frees goes back into it at once.
//
// All of this is about the file system of `tables`. Each other file system of the node's directories is a SideDisk. Paths outside
// the directory are not limited.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/async/loop.h"
#include "base/async/semaphore.h"
#include "base/clock.h"
#include "base/file_system.h"
#include "base/mutex.h"
#include "data/schema/schema.h"
#include "storage/disk/disk_space.h"

namespace tholos::storage {

// Thread-safe. It has no limit until it is opened.
class DiskBudget {
 public:
  struct Options {
    std::string directory;
    // These two set the smallest unit.
    uint64_t commitlog_segment_bytes = 32 << 20;
    int shards = 1;
    // What an encoded mutation of a table is for. Null: all are data.
    std::function<DiskUse(const data::TableSchema&, std::string_view)> use_of_write = nullptr;
  };
  DiskBudget(Options options, base::FileSystem& fs, const base::Clock& clock);
  static std::shared_ptr<DiskBudget> OrUnlimited(std::shared_ptr<DiskBudget> budget,
                                                 base::FileSystem& fs, const base::Clock& clock);

  // REQUIRES: the directory is locked, and no other loop uses the budget yet. Later calls do nothing.
  base::Task<void> Open();
  // Measures the free space, unless that was done within `age_max`.
  base::Task<void> Refresh(absl::Duration age_max = absl::ZeroDuration());
  // Creates or resizes the reserve file. On the loop that called Open.
  base::Task<absl::Status> MaintainReserveFile();

  base::FileSystem& files(DiskUse use) { return *views_.at(static_cast<size_t>(use)); }
  DiskSpace space() const;
  std::vector<SideDisk> side_disks() const;
  DiskUse UseOf(const data::TableSchema& table, std::string_view mutation) const;
  // These two take no lock. A write for which the first is true needs no other check.
  bool HasPlentyFor(uint64_t write_bytes) const {
    return plenty_.load(std::memory_order_relaxed) > 2 * static_cast<int64_t>(write_bytes);
  }
  uint64_t log_bytes() const { return log_bytes_.load(std::memory_order_relaxed); }
  // A stream was refused a moment ago. It may have brought rows that the node has already.
  bool StarvesStreams() const;
  // Another program has lately taken the last free space, and may take what a compaction frees.
  bool IsContested() const;

  // A shard's commit log takes no writes until the node restarts.
  void NoteLogFailure() { log_has_failed_ = true; }
  bool log_has_failed() const { return log_has_failed_; }

  // kResourceExhausted, with the figures and the remark.
  absl::Status Refusal(DiskUse use) const;
  void SetRemark(std::string remark);

  // As in DiskSpace.
  struct ShardUsage {
    uint64_t stored = 0;
    uint64_t unflushed = 0;
    uint64_t reclaimable = 0;
    uint64_t freeing = 0;
  };
  void Report(uint32_t shard, const ShardUsage& usage);

  // The room of one compaction.
  class Reservation {
   public:
    explicit Reservation(DiskBudget& budget) : budget_(budget) {}
    Reservation(const Reservation&) = delete;
    Reservation& operator=(const Reservation&) = delete;
    ~Reservation();
    // The first that fails has precedence from then on. REQUIRES: it has not succeeded before.
    bool TryTake(uint64_t bytes, bool frees_space);
    // The outputs so far are larger by this than the inputs that are gone.
    void SetGrowth(int64_t bytes);

   private:
    DiskBudget& budget_;
    int64_t bytes_ = 0;
    int64_t borrowed_ = 0;
    bool is_next_ = false;
  };

  // For budgeted_files.h. EndWrite follows each BeginWrite that succeeded.
  bool Covers(std::string_view path) const;
  // An index into side_disks(), if the path is on one.
  std::optional<size_t> SideDiskOf(std::string_view path) const;
  absl::Status TakeFromSideDisk(size_t disk, DiskUse use, uint64_t bytes);
  base::Task<absl::Status> BeginWrite(DiskUse use, uint64_t bytes);
  void EndWrite(uint64_t bytes);
  // The file system has refused these bytes. Returns whether the reserve file gave some space.
  base::Task<bool> Relieve(uint64_t bytes);

 private:
  std::string ReservePath() const { return options_.directory + "/reserve"; }
  bool TryGrant(DiskUse use, int64_t bytes, bool measured);
  void Publish() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  base::Task<void> RefreshAtHome();
  base::Task<absl::Status> BeginWriteAtHome(DiskUse use, int64_t bytes);
  base::Task<bool> RelieveAtHome(int64_t bytes);
  base::Task<void> FindDisks();
  // These four require turn_.
  base::Task<void> MeasureSideDisks();
  base::Task<void> Measure(int64_t reserve_file);
  base::Task<bool> ShrinkReserveFile(int64_t bytes);
  base::Task<absl::Status> ResizeReserveFile(int64_t bytes);

  const Options options_;
  base::FileSystem& fs_;
  const base::Clock& clock_;
  std::vector<std::unique_ptr<base::FileSystem>> views_;  // by DiskUse

  // Open sets these three.
  base::Loop* home_ = nullptr;
  std::string covered_;
  // The side disk of each directory, if it is on one. The data directory itself is the last.
  std::vector<std::pair<std::string, std::optional<size_t>>> directories_;

  base::Semaphore turn_{1};
  // These two require turn_.
  int64_t lent_ = 0;  // by the reserve file
  bool filled_by_others_ = false;

  std::atomic<int64_t> plenty_ = std::numeric_limits<int64_t>::max();
  std::atomic<bool> log_has_failed_ = false;
  std::atomic<uint64_t> log_bytes_ = uint64_t{1} << 50;

  mutable base::Mutex mutex_;
  DiskSpace space_ ABSL_GUARDED_BY(mutex_);
  std::vector<SideDisk> side_disks_ ABSL_GUARDED_BY(mutex_);
  std::map<uint32_t, ShardUsage> shards_ ABSL_GUARDED_BY(mutex_);
  // Running totals. What was granted and not written when a measurement began is not in its result.
  int64_t granted_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t written_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t unmeasured_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t released_ ABSL_GUARDED_BY(mutex_) = 0;  // from the reserve file, and not granted yet
  int64_t unflushed_peak_ ABSL_GUARDED_BY(mutex_) = 0;
  base::MonotonicTime measured_at_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime starved_until_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime contested_until_ ABSL_GUARDED_BY(mutex_);
  std::string remark_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::storage
