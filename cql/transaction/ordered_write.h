// An ordinary write or batch on a table with transactional_mode = 'full', in one execution. It runs as a transaction
// without a condition, which gives it its timestamp.
#pragma once

#include <vector>

#include "cql/statements/write_plan.h"
#include "cql/transaction/footprint.h"

namespace tholos::cql {

class OrderedWrite {
 public:
  static constexpr char kNoTimestamp[] =
      "USING TIMESTAMP is not possible on a table with transactional_mode = 'full'";

  // Takes its values out of the request. The plan outlives this.
  absl::Status Add(const WritePlan& plan, Request& request);
  base::Task<absl::Status> Run(Request& request);

 private:
  struct Statement {
    const WritePlan* plan;
    WritePlan::Bound bound;
    std::vector<size_t> partitions;  // in the footprint
  };
  absl::StatusOr<std::vector<data::Partition>> Decide(const std::vector<data::Partition>& found,
                                                      data::Timestamp timestamp, Request& request);

  Footprint footprint_;
  std::vector<Statement> statements_;
};

}  // namespace tholos::cql
