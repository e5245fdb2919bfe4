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
  };

  static absl::StatusOr<TransactionRead> Analyze(const SelectStatement& select, bool is_let,
                                                 AnalysisContext* context);

  const TablePtr& table() const { return table_; }
  std::vector<ResultColumn> columns() const { return selection_.ResultColumns(); }
  bool has_volatile_partition() const { return where_.has_volatile_partition(); }
  KeyMarkers key_markers() const { return where_.PartitionKeyMarkers(); }

  absl::StatusOr<Target> TakeTarget(Request& request) const;
  // `found` may have further rows. kInvalid: the result has more than `bytes_max`.
  absl::StatusOr<RowsResult> Select(const Target& target, const data::Partition& found,
                                    size_t bytes_max, Request& request) const;

 private:
  TablePtr table_;
  Selection selection_;
  Restrictions where_;
  std::optional<Operand> limit_;
  bool is_let_ = false;
  bool static_only_ = false;
};

}  // namespace tholos::cql
