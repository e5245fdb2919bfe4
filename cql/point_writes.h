// The short path of prepared statements that write one row without a condition.
//
// Hundreds of writes wait for each sync, and what they hold has left the processor's caches when they resume. On this path
// the options, the values and the request end before the wait. tests/cluster/point_writes compares it with the general one.
#pragma once

#include <cstdint>
#include <optional>

#include "cql/query_processor.h"

namespace tholos::cql {

// An execution that refers to its caller's memory.
struct PointWrite {
  static constexpr size_t kValuesMax = 64;
  PointQuery query;
  // Bit i is set if value i is null, or unset.
  uint64_t nulls = 0;
  uint64_t unset = 0;
  std::optional<int64_t> timestamp;
  std::optional<base::Uuid>
      request_id;  // A write that needs its id to apply once does not take this path.
  base::Deadline deadline;
};

// Usable from every shard. The processors of MakeQueryProcessor implement it.
class PointWrites {
 public:
  virtual ~PointWrites() = default;
  // The task does what ExecutePrepared would, and no longer refers to the arguments. Without a task nothing was written,
  // and the caller must use ExecutePrepared, which also reports invalid values, warnings and missing permissions.
  virtual std::optional<base::Task<absl::Status>> StartWrite(const PointWrite& write,
                                                             const auth::Identity& who) = 0;
};

}  // namespace tholos::cql
