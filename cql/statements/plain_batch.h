// PlainBatch: the mutations of a batch that needs no Paxos round, and the limits on them.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "cql/batch_type.h"
#include "cql/statements/write_plan.h"

namespace tholos::cql {

// The plans outlive it.
class PlainBatch {
 public:
  PlainBatch(BatchType type, WriteBuffers& buffers) : type_(type), buffers_(buffers) {}

  // It comes after `plan` has added to the buffers.
  void NoteAdded(const WritePlan& plan);
  // Takes the mutations out of the buffers. kInvalid if they are above the limits. The request gets the warnings.
  absl::Status Finish(Request& request);
  bool empty() const { return mutations_.empty(); }
  // They are logged if the type says so and there are several partitions. REQUIRES: it is finished, not empty, and no counter batch.
  base::Task<absl::Status> Write(Services& services, coordinator::RequestOptions options);
  std::vector<data::EncodedMutation>& mutations() { return mutations_; }

 private:
  absl::Status CheckSize(const QueryLimits& limits, std::vector<std::string>* warnings) const;
  std::string TableNames() const;

  const BatchType type_;
  WriteBuffers& buffers_;
  std::vector<data::EncodedMutation> mutations_;  // one for each partition of each table
  absl::InlinedVector<const data::TableSchema*, 4> tables_;
  size_t partitions_noted_ = 0;
  // As in Cassandra, one key in several tables of one keyspace counts as one partition.
  bool spans_partitions_ = false;
};

}  // namespace tholos::cql
