// The schema changes of a restore. All functions are pure.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "data/schema/schema.h"
#include "ring/cluster_state.h"

namespace tholos::backup {

// The same definition in another keyspace, with the user types in it.
data::TableSchema MovedTable(data::TableSchema table, const std::string& keyspace);
data::UserType MovedType(data::UserType type, const std::string& keyspace);

// Renames the indexes whose names other tables of the keyspace have.
void AvoidIndexNames(const data::Schema& schema, data::TableSchema* table);

// Renames the views of a renamed table and those whose names are taken, and adds those of the table that it replaces.
// kFailedPrecondition: one of these does not fit.
absl::Status FitViews(const data::Schema& schema, bool renamed, data::TableSchema* table);

// The columns with their constraints, the options and the indexes that `table` has and `other` does not, in CQL.
std::vector<std::string> DefinitionsOnlyIn(const data::TableSchema& table,
                                           const data::TableSchema& other);

// The replication as this cluster can have it. Datacenters that it lacks are left out; if it has none of them,
// each of its own gets the largest factor. No factor exceeds the number of nodes.
absl::StatusOr<std::map<std::string, std::string>> FitReplication(
    const std::map<std::string, std::string>& replication, const ring::ClusterState& cluster);

// SSTables name columns by number. kFailedPrecondition says why files of `source` would be misread in `target`.
absl::Status CheckMergeable(const data::TableSchema& source, const data::TableSchema& target);

// kFailedPrecondition if the schema's user types would show the values of `type` under other names. Unless `renamed` is
// null, it takes the differences that ALTER TYPE RENAME explains instead.
absl::Status CheckFieldNames(const data::DataType& type, const data::Schema& schema,
                             std::vector<std::string>* renamed);

// Adds the type and those that it consists of. kFailedPrecondition if one exists and cannot hold its values.
absl::StatusOr<data::Schema> WithTypeOf(const data::DataType& type, data::Schema schema,
                                        int64_t now_micros);

// Adds a hidden, empty table in the place of any other that is staged for this name. `origin` becomes its comment.
// It purges no tombstones, because the rows under them may be loaded later.
absl::StatusOr<data::Schema> WithStagedTable(const data::TableSchema& table,
                                             const std::string& origin, data::Schema schema,
                                             int64_t now_micros);
// Gives the staged table with the id of `table` this definition, and drops what had its name. It changes nothing
// if that has happened already.
absl::StatusOr<data::Schema> WithStagedTableInPlace(const data::TableSchema& table,
                                                    data::Schema schema, int64_t now_micros);

// A restored table keeps the transactional_mode and purge_within_seconds of the one that it replaces, where that has them.
// Applications and promises of erasure rely on them, whatever the age of the rows.
void KeepSafeguards(const data::TableSchema& replaced, data::TableSchema* restored);

}  // namespace tholos::backup
