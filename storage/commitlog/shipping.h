// What the commit log does for whoever ships it elsewhere, and how such a reader follows it.
//
// While shipping is on, each group ends with a time mark: a mutation without contents, of a table that
// does not exist, whose key is the wall time. A replay skips it like a write to a dropped table. A segment
// that is discarded before it has been shipped is linked into the spool directory first.
//
//   commitlog/<layout>-<shard>/7.log 8.log      spool: <spool_directory>/<layout>-<shard>/5.log 6.log
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "base/mutex.h"
#include "storage/commitlog/log_position.h"

namespace tholos::storage {

// Shared by all shards and the shipper. Thread-safe.
class LogShipping {
 public:
  explicit LogShipping(std::string spool_directory)
      : spool_directory_(std::move(spool_directory)) {}

  const std::string& spool_directory() const { return spool_directory_; }
  bool on() const { return on_.load(std::memory_order_relaxed); }
  void Switch(bool on) { on_ = on; }

  // The shipper needs nothing before these positions, one for each shard. Empty: it needs everything.
  void SetShipped(std::vector<LogPosition> positions);
  bool Needs(uint32_t shard, uint64_t segment) const;
  // The segment that the shipper has reached, or 0. New segments must have higher numbers.
  uint64_t ReachedSegment(uint32_t shard) const;

 private:
  const std::string spool_directory_;
  std::atomic<bool> on_ = false;
  mutable base::Mutex mutex_;
  std::vector<LogPosition> shipped_ ABSL_GUARDED_BY(mutex_);
};

std::string EncodeTimeMark(int64_t wall_micros);
std::optional<int64_t> DecodeTimeMark(std::string_view record);

// Reads one shard's log forwards, a segment at a time. For a background loop.
class LogTail {
 public:
  struct Options {
    std::string directory;
    std::string spool_directory;  // of this shard
    LogPosition from;
    LogPosition to;  // CommitLog::next_position() of some moment
  };
  // `wall_micros` is that of the record's group, or 0 if the group has no mark.
  using Visit = std::function<void(int64_t wall_micros, std::string_view mutation)>;

  LogTail(base::FileSystem& fs, Options options)
      : fs_(fs), options_(std::move(options)), position_(options_.from) {}

  bool done() const { return position_ == options_.to; }
  // Visits the records of the next segment. kDataLoss: part of the log is damaged or gone.
  base::Task<absl::Status> ReadSegment(Visit visit);

 private:
  base::Task<absl::StatusOr<std::string>> ReadFrom(std::string directory, uint64_t file_offset);
  absl::Status Parse(std::string bytes, const Visit& visit);

  base::FileSystem& fs_;
  const Options options_;
  LogPosition position_;
  LogPosition read_until_ = options_.from;  // the end of the last group
};

}  // namespace tholos::storage
