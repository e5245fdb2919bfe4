// Keeps logged batches whole in a restore to a point in time.
//
// A batch is in the batchlog before its first write, and those entries are shipped too. A restore takes every batch whose entry was
// accepted by its time. A clock that is ahead can date an entry after a write of its batch, so further passes over the logs look for the
// writes of entries that are a little later, and then take those batches too.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "backup/log_replay.h"

namespace tholos::backup {

// Whether a write to the batchlog's table is shipped. Removals and the records of transactions are not.
bool IsShippedBatch(std::string_view mutation);

class BatchReplay {
 public:
  // `replay` outlives it.
  explicit BatchReplay(const LogReplay& replay) : replay_(replay) {}

  // The first and the third pass, over the writes to the batchlog's table. Returns the encoded mutations that the restore must have.
  // kResourceExhausted: too many writes follow its time.
  absl::StatusOr<std::vector<std::string>> TakeEntry(const LogRecord& record);
  // The second pass, over all other writes.
  void TakeWrite(const LogRecord& record);

  bool needs_second_pass() const { return !later_.empty(); }
  bool needs_third_pass() const { return !begun_.empty(); }

 private:
  const LogReplay& replay_;
  absl::flat_hash_map<uint64_t, base::Uuid> later_;  // the batch of each mutation's checksum
  std::set<base::Uuid> begun_;                       // The restore has a write of these.
};

}  // namespace tholos::backup
