// The short path of prepared writes and of batches of them, without conditions.
//
// It makes its mutations with the same code as ExecutePrepared and ExecuteBatch. It differs in what it leaves out: values are not
// copied, and the options and the request end before the wait. Hundreds of writes wait for each sync, and what they hold has left
// the processor's caches when they resume. tests/cluster/point_writes_test.py compares the two.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cql/query_processor.h"

namespace tholos::cql {

struct PointStatement {
  std::string_view id;
  // Each value is a big-endian length of 4 bytes (-1: null, -2: unset) and its bytes, as both protocols send them.
  std::string_view values;
  uint64_t parameters_id = 0;             // as in QueryOptions
  std::span<const GivenKind> kinds = {};  // of typed values; raw ones have none
};

// An execution that refers to its caller's memory.
struct PointWrite {
  std::span<const PointStatement> statements;  // one, unless it is a batch
  std::optional<BatchType> batch = std::nullopt;
  coordinator::ConsistencyLevel consistency = coordinator::ConsistencyLevel::kQuorum;
  std::optional<int64_t> timestamp = std::nullopt;
  // A write that needs its id to apply once does not take this path.
  std::optional<base::Uuid> request_id = std::nullopt;
  base::Deadline deadline;
  std::string_view client = {};  // Its text outlives the task of StartWrite.
  int64_t request_time = 0;      // as in QueryOptions
};

// Usable from every shard. QueryProcessor::point_writes gives it.
class PointWrites {
 public:
  virtual ~PointWrites() = default;
  // The task does what ExecutePrepared or ExecuteBatch would, and no longer refers to the arguments. `*warnings` are those of its
  // result. Without a task nothing was written, and the caller must use those functions, which also report invalid values and
  // missing permissions.
  virtual std::optional<base::Task<absl::Status>> StartWrite(
      const PointWrite& write, const auth::Identity& who, std::vector<std::string>* warnings) = 0;
};

}  // namespace tholos::cql
