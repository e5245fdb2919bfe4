// How far a load of one file into one table came, kept beside the file.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace tholos::cli {

// What a load of counters needs to count each record once (counter_ids.h).
struct CounterProgress {
  uint64_t seed = 0;       // of the request ids
  uint64_t sent = 0;       // no record from this one on was sent
  int64_t sent_since = 0;  // no unsettled record was sent before this Unix time, in seconds
};

// A text of one line: "tholos-load-2 <table id> <layout> <bytes of the file> <records> <0|1>", and for
// counters " <seed> <sent> <sent since>", and then " nodes <host id>...". Words "contents=N" and "bad=N" follow.
struct LoadProgress {
  std::string table_id;     // a table made anew starts anew
  uint64_t layout = 0;      // of columns and format: read otherwise, it is another load
  uint64_t file_bytes = 0;  // another file starts anew
  uint64_t records = 0;     // the first so many are settled: written, or reported as bad
  bool complete = false;    // they are all of the file, and were written
  std::optional<CounterProgress> counters;
  // The cluster's host ids. Equal tables of two clusters have equal ids. Empty if they are not known.
  std::vector<std::string> nodes = {};
  uint64_t contents = 0;  // a hash of the file; 0 from an earlier release
  uint64_t bad = 0;       // records that all runs have reported

  // Nothing settled, if there is no such file, or it is damaged.
  static LoadProgress Read(const std::string& path);
  // Replaces the file. Without it the load merely cannot be resumed, so errors are not told; the result
  // says whether it was written.
  bool Write(const std::string& path) const;
  bool IsOfOtherCluster(const LoadProgress& other) const;
  bool IsOf(const LoadProgress& other) const {
    return table_id == other.table_id && layout == other.layout && IsOfSameFile(other);
  }
  bool IsOfSameFile(const LoadProgress& other) const {
    return file_bytes == other.file_bytes && contents == other.contents;
  }
};

// Which records are settled, in any order. Thread-safe.
class SettledRecords {
 public:
  explicit SettledRecords(uint64_t first) : prefix_(first) {}
  void Add(uint64_t record) { Add({&record, 1}); }
  void Add(std::span<const uint64_t> records);
  // All before this one are settled.
  uint64_t prefix() const;

 private:
  mutable absl::Mutex mutex_;
  uint64_t prefix_ ABSL_GUARDED_BY(mutex_);
  std::deque<bool> beyond_ ABSL_GUARDED_BY(mutex_);  // whether prefix_ + index is settled
};

}  // namespace tholos::cli
