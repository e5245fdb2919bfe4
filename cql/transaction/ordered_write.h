// One execution of an ordinary write or batch that needs Paxos (WritePlan::NeedsOrder). It runs as a transaction
// without a condition. With a 'full' table, the ballot is its timestamp.
#pragma once

#include <vector>

#include "cql/statements/write_plan.h"
#include "cql/transaction/footprint.h"

namespace tholos::cql {

class OrderedWrite {
 public:
  static constexpr char kNoTimestamp[] =
      "USING TIMESTAMP is not possible on a table with a transactional_mode, which its first "
      "transaction sets. Leave the timestamp out, or set the mode to 'off'";

  explicit OrderedWrite(bool has_full_table) : has_full_table_(has_full_table) {}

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

  bool has_full_table_;
  std::optional<data::Timestamp> own_timestamp_;
  Footprint footprint_;
  std::vector<Statement> statements_;
};

}  // namespace tholos::cql
