// ShardUsage: once a second, turns what the shards' loops have measured into metrics, and logs the work that has stalled one.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "base/executor.h"
#include "base/job_runner.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/real/real_executor.h"
#include "base/real/real_loop.h"

namespace tholos::node {

// Not for a loop's thread: the constructor and the destructor block. REQUIRES: the loops are real ones.
class ShardUsage {
 public:
  // All outlive it.
  struct Deps {
    base::RealExecutor& executor;
    std::function<std::string_view(uint32_t work_class)> name_of_class;
    base::Metrics& metrics;
    base::Log& log;
  };
  explicit ShardUsage(Deps deps);
  ShardUsage(const ShardUsage&) = delete;
  ~ShardUsage();

 private:
  base::Task<void> Start();
  base::Task<void> Stop();
  base::Task<void> Run(base::Counter* count, base::MonotonicTime& quiet_until,
                       absl::Duration& logged);
  base::Task<base::RealLoop::Stalls> Collect(int shard) const;
  base::Task<void> Report(int shard, base::RealLoop::Stalls stalls) const;

  const Deps deps_;
  base::JobRunner jobs_{deps_.metrics, deps_.log};
};

}  // namespace tholos::node
