// Scanner: has the replicas of a token range filter and aggregate it, and merges their results.
// docs/internals/scans.md describes the method.
#pragma once

#include "absl/status/statusor.h"
#include "base/async/semaphore.h"
#include "base/async/task.h"
#include "base/metrics.h"
#include "coordinator/coordinator.h"
#include "coordinator/read/read.h"
#include "coordinator/shard_context.h"

namespace tholos::coordinator {

// Confined to its shard.
class Scanner {
 public:
  struct Deps {
    ShardContext& shard;
    Reader& reader;
    base::Metrics& metrics;
    int shard_index = 0;
    int shard_count = 1;
  };
  explicit Scanner(Deps deps);

  // Coordinator::Scan.
  base::Task<absl::StatusOr<bool>> Scan(const ScanRequest& request, RequestOptions options,
                                        ScanPage* page);

 private:
  class Run;

  const Deps deps_;
  // The bytes of the groups that this shard's scans hold or wait for. Nobody waits for them: a scan
  // that gets none is left to the caller, and one that gets few has fewer lanes.
  base::Semaphore memory_;
  base::Counter& steps_;
  base::Counter& fallbacks_;
};

}  // namespace tholos::coordinator
