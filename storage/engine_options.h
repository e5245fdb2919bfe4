// What an engine is opened with.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "base/seeded_bug.h"
#include "base/seeded_bugs.h"
#include "storage/compaction_throttle.h"
#include "storage/index/faults.h"
#include "storage/request_memory.h"

namespace tholos::storage {

// What an acknowledged write has behind it.
enum class CommitLogSync {
  // A sync: it survives a power loss. Writes that arrive while a sync is in flight form the next
  // group.
  kBatch,
  // The operating system: it survives the end of the process. A power loss takes what was written
  // after the last sync, which is at most commitlog_sync_period ago.
  kPeriodic,
};

struct EngineOptions {
  std::string directory;
  // All shards' memtables together; when it is passed the largest of any shard is flushed
  // (memory_budget.h). Where flushes lag, writes are delayed from 1.5 times of it on, the more the
  // closer they come to twice of it, where they wait for a flush.
  uint64_t memtable_bytes_max = 256 << 20;
  CommitLogSync commitlog_sync = CommitLogSync::kBatch;
  absl::Duration commitlog_sync_period = absl::Milliseconds(500);
  uint64_t commitlog_segment_bytes = 32 << 20;
  // All segments of a shard that hold records; passing it forces flushes of the oldest data.
  uint64_t commitlog_bytes_max = 512 << 20;
  // Side by side on each shard; 0: none but those that are asked for.
  uint32_t compactions_per_shard = 2;
  CompactionRateOptions compaction_rate;
  // Every new SSTable is linked into its table's backups/, for somebody to copy and remove.
  bool incremental_backups = false;
  // Decoded SSTable blocks of all shards, and rows of tables that have a row cache (a quarter of it
  // at most).
  uint64_t cache_bytes_max = 256 << 20;
  // The caches lend the memtables what they do not use (memory_budget.h).
  bool memory_shared = false;
  // With memory_shared: who else gets some of it; null: nobody. For all the shards of the engine.
  std::shared_ptr<RequestMemory> request_memory;
  // Mutations larger than this are refused (kInvalidArgument): they must fit a segment. The default
  // has room for a cell of 16 MiB.
  uint64_t mutation_bytes_max = 17 << 20;
  // This node's clock may be so far ahead of the cluster's: compactions leave a value as it is until
  // it has expired for so long, for by other clocks it may be alive.
  absl::Duration clock_ahead_max;
  // These three have no effect (base/seeded_bug.h).
  base::SeededBug mutant_skip_sync;
  base::SeededBug mutant_purge_expired;
  IndexFaults index_faults = {};
  base::SeededBugs faults = {};
  // Bloom filters and index roots have this much memory, and take up to three quarters of the cache beyond it.
  uint64_t filter_bytes_min = 4 << 20;
  // SSTables and index files that are open for reads share so many descriptors.
  size_t open_sstables_max = 512;
};

}  // namespace tholos::storage
