// The writes of a batch gathered into one: BEGIN BATCH ... APPLY BATCH, and the batches of the
// protocols.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "cql/batch_type.h"
#include "cql/plan.h"
#include "cql/statements/conditional_write.h"
#include "cql/statements/plain_batch.h"
#include "cql/transaction/ordered_write.h"
#include "data/partition.h"

namespace tholos::cql {

// What a batch's statements are.
struct BatchKinds {
  bool counters = false;
  bool others = false;
  void Add(const Plan& plan);
  // kInvalid, in Cassandra's words, where `type` does not take them together.
  absl::Status Check(BatchType type) const;
};

// What a batch answers if some of its statements have conditions; nothing if none has. kInvalid: they
// cannot be in one batch.
absl::StatusOr<std::optional<ConditionalAnswer>> AnswerOfBatch(const std::vector<PlanPtr>& plans,
                                                               bool has_timestamp);

// One execution. Every Add first, then Write, once. The request's `one_timestamp` is set before, and
// the plans outlive this.
class BatchWrite {
 public:
  // A large batch reads the clock this often, to see whether it must yield.
  static constexpr size_t kStatementsBetweenChecks = 32;

  // `answer`: of AnswerOfBatch, outlives this; null: without conditions.
  BatchWrite(BatchType type, const std::vector<PlanPtr>& plans, const ConditionalAnswer* answer,
             Request& request);

  // The statements have values of about this size together.
  void ExpectBytes(size_t bytes) { buffers_.mutations.ExpectBytes(bytes); }

  // The statement's mutations, with the values and the timestamp of `request`. kInvalid if it is no
  // INSERT, UPDATE or DELETE.
  base::Task<absl::Status> Add(const Plan& plan, Request& request);

  // Logged if the type says so and there are several partitions. Refuses what is above the limits.
  // Those of counters by themselves: partitions are counted side by side.
  base::Task<absl::Status> Write(Request& request);

 private:
  base::Task<absl::Status> Count(Request& request);

  const BatchType type_;
  BatchKinds kinds_;
  std::optional<ConditionalWrite> conditional_;  // then what is below is not used
  std::optional<OrderedWrite> ordered_;          // likewise
  size_t added_ = 0;
  WriteBuffers buffers_;
  PlainBatch plain_{type_, buffers_};
};

}  // namespace tholos::cql
