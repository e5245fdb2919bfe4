// A SELECT in a transaction, evaluated on the rows that Paxos has read.
#pragma once

#include <optional>
#include <vector>

#include "cql/analysis/restrictions.h"
#include "cql/analysis/selection.h"

namespace tholos::cql {

class TransactionRead {
 public:
  struct Target {
    data::DecoratedKey key;
    std::vector<data::Slice> slices;  // sorted; empty: no rows but the static one
    uint32_t limit = UINT32_MAX;
    std::string
        until;  // If not empty, only the rows before it are read, which probably satisfy the limit.
    size_t partition = 0;  // in the footprint

    std::vector<data::Slice> SlicesToRead() const { return Intersect(slices, {{"", until}}); }
  };

  static absl::StatusOr<TransactionRead> Analyze(const SelectStatement& select, bool is_let,
                                                 AnalysisContext* context);

  const TablePtr& table() const { return table_; }
  std::vector<ResultColumn> columns() const { return selection_.ResultColumns(); }
  bool has_volatile_partition() const { return where_.has_volatile_partition(); }
  KeyMarkers key_markers() const { return where_.PartitionKeyMarkers(); }

  // One for each partition.
  absl::StatusOr<std::vector<Target>> TakeTargets(Request& request) const;
  // Sets `until` by an ordinary read, with room for `spare` rows that are deleted before the transaction reads them.
  base::Task<absl::Status> Narrow(uint32_t spare, Target* target, Request& request) const;
  // The error of Select if too many of those rows are gone.
  static absl::Status TooNarrow() {
    return base::Overloaded(
        "the transaction was not applied: the rows within its LIMIT were deleted meanwhile");
  }
  // `found` may have further rows. kInvalid: the result has more than `bytes_max`.
  absl::StatusOr<RowsResult> Select(const std::vector<Target>& targets,
                                    const std::vector<data::Partition>& found, size_t bytes_max,
                                    Request& request) const;

 private:
  absl::Status SelectFrom(const Target& target, const data::Partition& found, size_t bytes_max,
                          int64_t now_seconds, Evaluation& evaluation, RowsResult* result) const;

  TablePtr table_;
  Selection selection_;
  Restrictions where_;
  std::optional<Operand> limit_;
  bool is_let_ = false;
  bool static_only_ = false;
};

}  // namespace tholos::cql
