// A book of roles as the tables of system_auth, with the names and columns that Cassandra's and ScyllaDB's tools read.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "cluster/role_book.h"

namespace tholos::cql::auth {

// Values by column. A null is left out.
using RoleRow = std::map<std::string_view, std::string>;

// Visits the rows of a table, or of one of its partitions. A table of another name has none.
void ForEachRoleRow(const cluster::RoleBook& book, std::string_view table,
                    const std::optional<std::string>& key,
                    absl::FunctionRef<void(const RoleRow&)> visit);

// The columns timeout, workload_type and shares. A value that a statement could not have set counts as null.
RoleRow RowOfLevel(const cluster::ServiceLevel& level);
cluster::ServiceLevel LevelOfRow(const RoleRow& row);

}  // namespace tholos::cql::auth
