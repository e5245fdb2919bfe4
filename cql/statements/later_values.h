// The check before ALTER TABLE ... DROP ... USING TIMESTAMP.
//
// In Cassandra, values after that timestamp return when the column is added again. Here a dropped column loses all its
// values, which is the same only if there are no later ones. That holds for the new table of a schema script.
#pragma once

#include <string>
#include <vector>

#include "cql/plan.h"

namespace tholos::cql {

struct DropAsOf {
  std::string keyspace;
  std::string table;
  std::vector<std::string> columns;
  data::Timestamp timestamp = 0;
};

// Reads the table. kInvalid: one of the columns has a later value, or the read did not end.
base::Task<absl::Status> RefuseLaterValues(DropAsOf drop, Request& request);

}  // namespace tholos::cql
