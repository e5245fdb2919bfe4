// Upkeep: what repair and backups need of the engine. It reads without delaying requests, and it finds and
// removes damaged parts of SSTables.
//
//   a read or a compaction fails ─> SuspectTables ─> FindDamage ─> (the caller records the loss) ─> SetAside
//
// Only a failed checksum, a malformed block and a missing file count as damage. An error of the disk may
// pass, so nothing is ever given up because of one.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "data/read.h"
#include "sstable/compaction/token_interval.h"
#include "storage/engine.h"
#include "storage/write_outcomes.h"

namespace tholos::storage {

// The unreadable part of one SSTable on one shard.
struct Damage {
  uint32_t shard = 0;
  uint64_t generation = 0;
  sstable::TokenIntervals lost;
  // No tombstone in the file is older than this wall second.
  int64_t oldest_tombstone_seconds = std::numeric_limits<int64_t>::min();
  std::string error;    // The first one. It names the file.
  bool shared = false;  // shards/ownership.h
};

// The bounds of what a streamed or restored file holds in one of the ranges that it came for.
struct IncomingFile {
  sstable::TokenInterval tokens;
  data::Timestamp oldest = 0;
  data::Timestamp newest = 0;
  bool readable = false;  // It has been added to its table.
};

// Where the commit logs of all shards end. Every acknowledged write lies before these positions.
struct LogEnds {
  uint64_t layout = 0;  // directories.h
  std::vector<LogPosition> shards;
};

// Usable from every shard.
class Upkeep {
 public:
  virtual ~Upkeep() = default;

  // As Engine::Read of a token range. It yields to the shard's other work
  // every few rows, and is not counted as a read.
  virtual base::Task<absl::StatusOr<data::ReadResult>> ReadGently(data::ReadCommand command) = 0;

  // Returns the tables with a file that could not be opened, read or compacted, and was not checked since.
  virtual base::Task<std::vector<data::TableId>> SuspectTables() = 0;
  // Reads the suspect files of a table, or all its files, on a background loop at the rate of compactions.
  // It ends with kCancelled when `*stop` is set, or when the table is needed for something else.
  virtual base::Task<absl::StatusOr<std::vector<Damage>>> FindDamage(
      data::TableId table, bool all_files, const std::atomic<bool>* stop) = 0;
  // Durably takes the lost tokens out of the file, and rewrites the rest of it. A hard link of the file
  // stays in the table's directory `damaged`. kAborted: the file was compacted meanwhile.
  virtual base::Task<absl::Status> SetAside(data::TableId table, Damage damage) = 0;

  // `listener` is told on shard 0 when streamed or restored files have become readable. Set it before
  // any are added.
  using AdoptionListener = std::function<void(const data::TableId&, sstable::TokenInterval)>;
  virtual void OnAdoption(AdoptionListener listener) = 0;

  // `check` is awaited on shard 0 before such files are added, and an error keeps them out. It is awaited again once they are
  // readable. An error then changes nothing, so `check` must report it.
  using AdoptionCheck = std::function<base::Task<absl::Status>(data::TableId, IncomingFile)>;
  virtual void BeforeAdoption(const AdoptionCheck& /*check*/) {}

  // Returns the highest SSTable number in the manifest of each table that has an SSTable. On shard 0.
  using FileNumbers = std::map<data::TableId, uint64_t>;
  virtual base::Task<FileNumbers> NewestFiles() { return base::Task<FileNumbers>::Ready({}); }

  // Returns the sums of SSTable::LargePartitions. After kDeadlineExceeded the next call continues the work.
  using PartitionSizes = std::map<data::DecoratedKey, uint64_t>;
  virtual base::Task<absl::StatusOr<PartitionSizes>> LargePartitions(data::TableId /*table*/,
                                                                     base::Deadline /*deadline*/) {
    return base::Task<absl::StatusOr<PartitionSizes>>::Ready(
        absl::UnimplementedError("no partition sizes"));
  }

  // Of each shard. From any thread.
  virtual std::vector<WriteOutcomes> OutcomesOfWrites() const = 0;
  // OK: each shard can begin another commit log segment, and none has full memtables that it fails to flush.
  virtual base::Task<absl::Status> CheckWritable() = 0;

  struct StoredSize {
    uint64_t bytes = 0;      // of SSTables and memtables
    uint64_t raw_bytes = 0;  // the same before compression
  };
  // It is zero for an unknown table. On shard 0.
  virtual StoredSize SizeOf(const data::TableId& /*table*/) const { return {}; }

  // For log shipping (commitlog/shipping.h).
  virtual base::Task<LogEnds> EndsOfLogs() = 0;
  // Makes all acknowledged writes durable, also with CommitLogSync::kPeriodic.
  virtual base::Task<absl::Status> SyncLogs() = 0;

  // The commit logs go on in new files, and recycle none of the present ones. With `discard`, all tables are then flushed, and those files
  // are gone.
  virtual base::Task<absl::Status> RenewLogs(bool /*discard*/) {
    return base::Task<absl::Status>::Ready(absl::UnimplementedError("no commit log"));
  }
  // As Engine::CompactAll, but it also rewrites a single SSTable, whose index may have overwritten values.
  virtual base::Task<absl::Status> RewriteAll(data::TableId /*table*/) {
    return base::Task<absl::Status>::Ready(absl::UnimplementedError("no SSTables"));
  }
};

}  // namespace tholos::storage
