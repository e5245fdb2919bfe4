// Scanning: filters and aggregates over a token range, computed from the encoded rows of memtables
// and SSTables.
#pragma once

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "data/scan/scan.h"
#include "storage/engine.h"

namespace tholos::storage {

// Usable from every shard.
class Scanning {
 public:
  virtual ~Scanning() = default;
  // One step: it begins at the start of the range, and ends with a whole token when it has reached a
  // limit. The result depends on the data alone, not on files or shards. Errors are those of
  // Engine::Read, and kOverloaded if too many steps wait. `command` outlives the task.
  virtual base::Task<absl::StatusOr<data::ScanResult>> Scan(const data::ScanCommand& command,
                                                            base::Deadline deadline) = 0;
};

}  // namespace tholos::storage
