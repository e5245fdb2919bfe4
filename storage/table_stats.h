// What a table has and what is asked of it, as operators want to know it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "data/partition.h"
#include "data/schema/schema.h"
#include "sstable/size_histogram.h"

namespace tholos::storage {

using sstable::SizeHistogram;

// Requests of one kind. All are counted; one in kTimedEvery is timed, for two looks at the clock cost some
// percent of a read from memory.
class RequestTimes {
 public:
  static constexpr uint64_t kTimedEvery = 16;

  // When the request began, if it is one of those that are timed: for End.
  std::optional<base::MonotonicTime> Begin(const base::Clock& clock) {
    if (count_++ % kTimedEvery != 0) return std::nullopt;
    return clock.Now();
  }
  void End(std::optional<base::MonotonicTime> began, const base::Clock& clock) {
    if (began.has_value()) Took(clock.Now() - *began);
  }
  void Merge(const RequestTimes& other);

  uint64_t count() const { return count_; }
  const SizeHistogram& micros() const { return micros_; }
  // The mean is that of the requests that were timed; there is none if no request was.
  std::optional<double> mean_micros() const;

 private:
  void Took(absl::Duration time);

  uint64_t count_ = 0;
  uint64_t timed_ = 0;
  double total_micros_ = 0;
  SizeHistogram micros_;
};

// The figures are those of one shard, or of all shards together.
struct TableStats {
  uint64_t memtable_bytes = 0;
  uint64_t sstables = 0;
  uint64_t sstable_bytes = 0;
  uint64_t sstable_bytes_max = 0;  // of the largest
  // By what the SSTables say of themselves: what several of them have counts as often.
  uint64_t raw_data_bytes = 0;  // before compression
  uint64_t partitions = 0;
  uint64_t cells = 0;
  uint64_t droppable_tombstones =
      0;                      // that the next compaction may drop; expired values among them
  uint64_t filter_bytes = 0;  // in memory
  uint64_t index_bytes = 0;
  // What was written before these were kept is not among them.
  SizeHistogram partition_bytes;
  SizeHistogram partition_cells;

  uint64_t flushes = 0;
  uint64_t pending_flushes = 0;
  uint64_t pending_compactions = 0;
  bool compacts_by_itself = true;  // Engine::SetAutoCompaction

  RequestTimes reads;
  RequestTimes writes;
  SizeHistogram sstables_per_read;
  uint64_t rows = 0;  // in SSTables, as `cells`
  uint64_t tombstones = 0;
  data::Timestamp newest = data::kNoTimestamp;  // the largest timestamp in memtables and SSTables
  uint64_t dropped_bytes = 0;  // in the files beside sstable_bytes, until they are rewritten
  // Whether writes have ever gone through a memtable, and have been flushed. Streams and bulk loads do not count.
  bool has_writes = false;
  bool has_flushed_writes = false;

  void Merge(const TableStats& other);
};

struct RunningCompaction {
  std::string id;
  data::TableId table;
  uint64_t read_bytes = 0;
  uint64_t input_bytes = 0;
};

// An index, as far as it is made of rows that were there before it.
struct IndexBuild {
  data::TableId table;
  std::string index;        // its name
  uint64_t done_bytes = 0;  // of the SSTables that it is made of
  uint64_t total_bytes = 0;
  // Until all indexes of the table are done, as fast as they were until now; nothing: not known yet.
  std::optional<absl::Duration> left = std::nullopt;
};

// What goes on at this moment.
struct EngineActivity {
  uint64_t reads = 0;  // that wait for a disk
  uint64_t writes = 0;
  uint64_t waiting_writes = 0;  // for memory
  uint64_t compactions_max = 0;
  std::vector<RunningCompaction> compactions;
  // Those that are not done, each once, in the order of tables and names. (Of a shard: all.)
  std::vector<IndexBuild> index_builds;
};

}  // namespace tholos::storage
