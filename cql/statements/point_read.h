// A SELECT of plain columns from one row that is named by its full primary key.
//
// This is the most frequent read, and most of what a SelectPlan prepares (pages, limits, filters, a read
// command) is of no use to it. If the node's own replica can answer alone (Coordinator::PeekRow), this
// plan copies the cells into the result. Otherwise it gives the coordinator one read. The SelectPlan runs
// where a warning or a paging state may be due. Both give the same result; tests/cluster/point_reads_test.py compares them.
#pragma once

#include <atomic>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cql/plan.h"
#include "cql/statements/select_plan.h"
#include "data/row_state.h"

namespace tholos::cql {

// The memory of one execution. A shard keeps one for all the reads that do not wait.
struct PointReadBuffers {
  std::vector<std::string> partition_values;
  std::vector<std::string> clustering_values;
  data::DecoratedKey partition;
  std::string clustering;
  data::RowState row;
};

class PointReadPlan final : public Plan {
 public:
  // A PointReadPlan if the statement has that form, and a SelectPlan otherwise.
  static PlanPtr Of(SelectPlan::Spec spec);

  // `key` has an operand for each primary key column.
  PointReadPlan(SelectPlan::Spec spec, std::vector<Operand> key, std::vector<ColumnRef> columns);

  base::Task<absl::Status> Execute(Request& request) const override;
  const PointReadPlan* point_read() const override { return this; }
  std::string_view kind() const override { return general_.kind(); }
  const auth::Needs& needs() const override { return general_.needs(); }
  const SelectPlan& general() const { return general_; }

  // Fills `*out` if this shard can answer without waiting. The values have not been validated yet.
  bool TryAtOnce(const PointQuery& query, Services& services, const ring::ClusterState& state,
                 PointReadBuffers* buffers, RowsResult* out) const;

 private:
  struct KeyValue {
    std::optional<uint16_t> marker;
    std::string constant;
  };

  bool EncodeKey(std::span<const std::string_view> values, const QueryLimits& limits,
                 PointReadBuffers* buffers) const;
  bool Project(int64_t now_seconds, const QueryLimits& limits, PointReadBuffers* buffers,
               RowsResult* out) const;
  bool RestoreClustering(PointReadBuffers* buffers) const;
  data::ReadCommand CommandFor(const Request& request, const PointReadBuffers& buffers) const;
  bool ProjectPage(coordinator::ReadPage& page, const Request& request, PointReadBuffers* buffers,
                   RowsResult* out) const;
  base::Task<absl::Status> Read(Request* request) const;

  const TablePtr table_;
  const std::vector<ColumnRef> columns_;
  std::vector<KeyValue> key_;
  const size_t partition_size_;
  const bool selects_clustering_;
  const std::optional<Projection> projection_;
  std::optional<data::ReadCommand::Columns> needed_;  // Nothing: all.
  // The SelectPlan had to repeat a read. From then on it does all that involve other nodes, so that they are not paid for twice.
  mutable std::atomic<bool> has_repeated_ = false;
  const SelectPlan general_;
};

}  // namespace tholos::cql
