// Roles as releases up to 0.6 store them: in replicated tables of system_auth (role_rows.h).
//
// Their data and backups are read here. During an upgrade the tables are written too, because the old nodes decide by them.
#pragma once

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "cluster/role_book.h"
#include "cql/query_processor.h"
#include "data/schema/schema.h"

namespace tholos::cql::auth {

bool HasRoleTables(const data::Schema& schema);
// Drops them, and their keyspace once that is empty.
absl::StatusOr<data::Schema> WithoutRoleTables(data::Schema schema, int64_t now_micros);

// With `staged`, it reads the tables that a restore has staged. Rows about a role that does not exist are left out.
base::Task<absl::StatusOr<cluster::RoleBook::Ptr>> ReadRoleTables(
    QueryProcessor& queries, data::Schema::Ptr schema, coordinator::ConsistencyLevel level,
    bool staged = false);

// Writes the cells in which the books differ, and creates the tables that this needs.
base::Task<absl::Status> WriteRoleTables(QueryProcessor& queries, data::Schema::Ptr schema,
                                         cluster::RoleBook::Ptr before,
                                         cluster::RoleBook::Ptr after, base::Deadline deadline);

}  // namespace tholos::cql::auth
