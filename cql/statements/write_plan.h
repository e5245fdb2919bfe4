// What INSERT, UPDATE and DELETE come to: the same changes for each row that the keys name, or
// tombstones over rows, ranges of rows and partitions.
//
// The timestamp is that of USING TIMESTAMP, else the request's, else a new one of the coordinator;
// one for the whole statement. A TTL counts from this node's wall clock, or from the client's now. If
// that clock is too wrong neither is given (Coordinator::CheckClock), and nothing is written. The
// partitions of an IN list are written side by side; each alone is
// atomic.
//
// Tables of counters are written through Coordinator::Count. Their time is the coordinator's alone: a
// client's, a little behind, would make deletions of what they do not cover.
//
// An operation on a list that has to know the list (ColumnOperation::needs_read) reads the rows
// first, at the consistency level of the write. As in Cassandra nothing keeps others from changing
// the list in between; unless the statement has conditions: then it is decided with what it finds
// (conditional_write.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "cql/analysis/conditions.h"
#include "cql/analysis/operand.h"
#include "cql/analysis/restrictions.h"
#include "cql/plan.h"
#include "cql/statements/column_operation.h"
#include "cql/statements/conditional_answer.h"
#include "cql/statements/constraints.h"
#include "data/mutation_builder.h"
#include "data/partition.h"

namespace tholos::cql {

// A timestamp operand's value; nothing: unset. kInvalid for null, and for the one number that is no
// timestamp.
absl::StatusOr<std::optional<int64_t>> TakeTimestamp(const Operand& operand, Request& request);

// USING TTL and TIMESTAMP.
struct WriteParameters {
  std::optional<Operand> timestamp;
  std::optional<Operand> ttl;
  static absl::StatusOr<WriteParameters> Analyze(const UpdateParameters& parameters,
                                                 const data::TableSchema& table,
                                                 AnalysisContext* context);
};

// Where statements put their mutations, and the memory that they need meanwhile. It can be used again.
struct WriteBuffers {
  data::MutationBuilder mutations;
  KeptBytes kept;  // Each statement clears it when it has encoded its rows.
  std::string partition_key;
  std::string clustering;
};

class WritePlan final : public Plan {
 public:
  enum class Rows : uint8_t {
    kNone,       // the static row only
    kCells,      // UPDATE, and DELETE of columns: rows exist by their cells
    kInserted,   // INSERT: rows exist by themselves
    kDeleted,    // whole rows
    kRange,      // all rows of slices
    kPartition,  // the whole partition
  };
  struct Spec {
    std::string_view kind;
    TablePtr table;
    Restrictions keys;
    Rows rows = Rows::kCells;
    std::vector<ColumnOperation> operations;
    WriteParameters parameters;
    Conditions conditions;
    // INSERT JSON: a text whose members are the request's json_values.
    std::optional<Operand> json;
    bool json_default_unset = false;
  };
  static PlanPtr Of(Spec spec, AnalysisContext* context);
  explicit WritePlan(Spec spec);

  // The rows that the statement names.
  struct Targets {
    std::vector<data::DecoratedKey> partitions;
    std::vector<std::string> rows;  // clustering keys
  };
  // One execution: its values are taken out of the request, and written any number of times.
  struct Bound {
    Targets targets;
    std::vector<data::Slice> ranges;  // of Rows::kRange
    WriteStamp stamp;                 // without its timestamp
    std::vector<BoundOperation> operations;
    KeptBytes values;  // of the operations
    // It is part of a conditional write or a transaction, so a row that was found still exists when it is applied.
    bool is_serial = false;
  };

  base::Task<absl::Status> Execute(Request& request) const override;
  std::string_view kind() const override { return spec_.kind; }
  const auth::Needs& needs() const override { return needs_; }
  const WritePlan* write_plan() const override { return this; }
  bool is_transactional() const override { return ordered_; }
  bool is_decided() const override { return ordered_ || !conditions().empty(); }
  // The id of a counter update or a conditional write is noted in its partition.
  bool applies_once() const override {
    return !has_volatile_partition() || (!counts_ && conditions().empty());
  }

  // Adds what the statement writes to `buffers.mutations`: nothing, if all values are unset. Requires !may_wait().
  absl::Status AddMutations(Request& request, WriteBuffers& buffers) const;
  // The same for any statement.
  base::Task<absl::Status> ReadAndAddMutations(Request& request, WriteBuffers& buffers) const;
  // Whether those need Request::values although there are value_views.
  bool needs_copied_values() const { return needs_copied_values_; }
  // It reads first, or it has IN lists, for whose product it needs memory.
  bool may_wait() const { return may_wait_; }
  bool needs_read() const { return needs_read_; }
  bool has_timestamp() const { return spec_.parameters.timestamp.has_value(); }
  bool counts() const { return counts_; }
  bool is_ordered() const { return ordered_; }  // transaction/ordered_write.h
  const data::TableSchema& table() const { return *spec_.table; }
  coordinator::WriteType write_type() const {
    return counts_ ? coordinator::WriteType::kCounter : coordinator::WriteType::kSimple;
  }
  bool has_volatile_partition() const { return spec_.keys.has_volatile_partition(); }
  // Whether a second execution with the same request would add or remove nothing more. Not for counters.
  bool IsIdempotent(const Request& request) const;
  // It runs as an OrderedWrite: its table demands that, or only Paxos can honour its request id.
  bool NeedsOrder(const Request& request) const {
    return ordered_ || (request.id.has_value() && !counts_ && !IsIdempotent(request));
  }

  absl::StatusOr<data::Timestamp> MakeTimestamp(Request& request) const;

  // ---- for conditional writes ----
  const Conditions& conditions() const { return spec_.conditions; }
  const std::vector<ColumnOperation>& operations() const { return spec_.operations; }
  const ConstraintChecker& constraints() const { return constraints_; }
  Rows rows() const { return spec_.rows; }
  bool restricts_clustering() const { return spec_.keys.restricts_clustering(); }
  absl::StatusOr<Bound> Bind(Request& request) const;
  // The same in two steps.
  absl::StatusOr<Targets> TakeTargets(Request& request) const;
  absl::StatusOr<Bound> Bind(Targets targets, Request& request) const;
  // Returns about the size of the mutations for so many partitions, if the statement may_wait(). kInvalid: with those of the request's
  // earlier statements, they exceed kExpandedWriteBytesMax.
  absl::StatusOr<size_t> CountExpansion(const Bound& bound, size_t partitions,
                                        Request& request) const;
  // The update is for the only partition of `bound`; `found` is what is there.
  absl::StatusOr<data::Partition> MakeUpdate(Bound* bound, const data::Partition& found,
                                             data::Timestamp timestamp, Request& request) const;

 private:
  // Rows as they were, by partition and clustering key; the static row under nothing.
  using Before = std::map<std::pair<data::DecoratedKey, std::optional<std::string>>, data::Row>;

  base::Task<absl::Status> Write(data::EncodedMutation mutation, Request& request) const;
  base::Task<absl::Status> WriteOne(Request& request) const;
  base::Task<absl::Status> WriteAll(Request& request) const;
  base::Task<absl::Status> Decide(Request& request) const;
  base::Task<absl::Status> WriteOrdered(Request& request) const;
  base::Task<absl::StatusOr<Before>> Read(const Targets& targets, Request& request) const;
  // Charges the request for the mutations of so many partitions, reads what the statement needs, and gives `bound` its timestamp.
  base::Task<absl::StatusOr<Before>> ChargeAndRead(Bound* bound, size_t partitions,
                                                   Request& request) const;
  // All of it but the timestamp.
  absl::StatusOr<WriteStamp> MakeStamp(Request& request) const;

  // write_mutations.cc
  //
  // The update of one partition.
  struct Update;
  absl::Status TakeKeys(Request& request, WriteBuffers& buffers) const;
  absl::Status AddOneRow(Request& request, WriteBuffers& buffers) const;
  // About the size of the mutation for each partition.
  static size_t BytesOfPartition(const Bound& bound);
  static absl::Status CheckExpandedBytes(size_t bytes);
  absl::Status AddPartitions(const Bound& bound, std::span<const data::DecoratedKey> keys,
                             const Before& before, Request& request, WriteBuffers& buffers) const;
  absl::Status AddPartition(const Bound& bound, const data::DecoratedKey& key, const Before& before,
                            Request& request, Update& update) const;
  // What the statement does to a row beside its cells.
  void MarkRow(const WriteStamp& stamp, data::RowParts* row) const;

  Spec spec_;
  const auth::Needs needs_;
  bool counts_ = false;  // a table of counters
  bool ordered_ = false;
  const ConstraintChecker constraints_;
  bool needs_read_ = false;
  bool may_wait_ = false;
  // One for each column of the primary key, if the statement names one row whatever the values are. It then needs no lists of keys
  // and operations.
  std::vector<Operand> key_operands_;
  bool has_static_operations_ = false;
  bool needs_copied_values_ = true;
  bool sorts_parts_ = false;                 // there may be more cells of a column than one
  std::optional<ConditionalAnswer> answer_;  // with conditions
};

// Runs independent writes side by side, and notes each in the request's effects. Returns the first error.
base::Task<absl::Status> JoinWrites(std::vector<base::Task<absl::Status>> writes, Request& request);

// For UPDATE and DELETE: the whole partition key is given by = and IN, and nothing but the primary
// key is restricted. `statement` is its name for messages.
absl::Status CheckModifiedKeys(const Restrictions& keys, Position where, bool needs_clustering,
                               std::string_view statement);

// A statement with conditions takes no timestamp of its own, and is not for counters.
absl::Status CheckConditional(const data::TableSchema& table, const UpdateParameters& parameters,
                              Position where);

// T is an UPDATE or a DELETE statement.
template <typename T>
absl::StatusOr<Conditions> AnalyzeConditions(const T& statement, const data::TableSchema& table,
                                             AnalysisContext* context) {
  if (!statement.if_exists && statement.conditions.empty()) return Conditions();
  const absl::Status possible = CheckConditional(table, statement.parameters, statement.position);
  if (!possible.ok()) return possible;
  return Conditions::Analyze(statement.if_exists, statement.conditions, table, context);
}

}  // namespace tholos::cql
