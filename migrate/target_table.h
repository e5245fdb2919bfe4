// Finds or creates the table that an import goes into, over CQL.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "migrate/schema_script.h"

namespace tholos::migrate {

struct TargetCluster {
  using Rows = std::vector<std::vector<std::string>>;  // each value as its bytes; null as none

  std::function<absl::StatusOr<Rows>(const std::string& statement)> run;
  std::function<void(const std::string& line)> report;  // what was created, and warnings
  int replication_factor = 1;  // in each datacenter, of a keyspace that does not exist
};

// Creates a missing table from the first of `scripts`, and changes nothing in one that exists. Blocks.
// Warns if an existing table lacks an index of the scripts, or has a column that they drop.
// kFailedPrecondition if there is neither a table nor a script, or if their primary keys differ.
absl::StatusOr<ImportTarget> PrepareTarget(const TargetCluster& cluster, const TableName& name,
                                           const std::vector<SchemaScript>& scripts,
                                           const DropTimes& dropped = {});

}  // namespace tholos::migrate
