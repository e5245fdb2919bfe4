// Read-only tables that every node answers from what it knows, without the coordinator: the members
// of the cluster and the schema.
//
//   system.local, .peers, .peers_v2   this node, the other nodes (system/cluster_tables.cc)
//   system_schema.*                   the schema, these tables included (system/schema_tables.cc)
//   system_virtual_schema.*           the same of system_views and itself, as drivers want it
//   system_views.clients, .settings   this node (system/view_tables.cc)
//   system_views.statements, ...      all nodes (system/cluster_views.h)
//   system_auth.*                     the roles (system/role_views.cc)
//   system, system_distributed        what tools look for, without rows (system/empty_tables.cc)
//
// They have Cassandra's columns, for its drivers to read. Any condition on them may filter.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "coordinator/coordinator.h"
#include "cql/plan.h"
#include "data/read.h"
#include "data/schema/schema.h"

namespace tholos::cql {

// The Cassandra release whose behaviour is followed: drivers and tools choose by it.
inline constexpr std::string_view kCassandraRelease = "5.0.0";

// "system", "system_schema", "system_views", "system_virtual_schema": nothing can be created or
// written in them.
bool IsSystemKeyspace(std::string_view keyspace);
// Cassandra calls some of these keyspaces virtual: system_virtual_schema describes them.
bool IsVirtualKeyspace(std::string_view keyspace);
// Whether there is anything in it: also system_auth and system_distributed, which the schema may
// have as well.
bool KeyspaceExists(const data::Schema& schema, std::string_view keyspace);
// Whether what it names is there. A role always counts as there.
bool ResourceExists(const auth::Resource& resource, const data::Schema& schema);
// One of these, or one that the nodes keep for their own work (coordinator/system_schema.h): its
// definition is not the users' to change.
bool IsProtectedKeyspace(std::string_view keyspace);
// nullptr if there is none. Equal for every call. A table of the schema goes before it.
std::shared_ptr<const data::TableSchema> FindSystemTable(std::string_view keyspace,
                                                         std::string_view table);
const std::vector<std::shared_ptr<const data::TableSchema>>& SystemTables();
// Without those that the schema has itself.
std::vector<std::shared_ptr<const data::TableSchema>> SystemTables(const data::Schema& schema);
// `table` is one of them, and no other with its name.
bool IsSystemTable(const data::TableSchema& table);

// What a SELECT on any table needs.
auth::Needs NeedsToSelect(const data::TableSchema& table);
// The rows depend on the node or on the role, so they must come from ReadSystemTable: a system table, or one of system_traces.
bool HasOwnReader(const data::TableSchema& table);

// REQUIRES: HasOwnReader(table).
base::Task<absl::StatusOr<coordinator::ReadPage>> ReadSystemTable(const data::TableSchema& table,
                                                                  Request& request,
                                                                  data::ReadCommand command);

}  // namespace tholos::cql
