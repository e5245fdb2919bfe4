// Cassandra's schema.cql lacks the user types that occur only inside a collection or a tuple.
#pragma once

#include "migrate/source_tables.h"

namespace tholos::migrate {

// Gives each script the types that its table needs, in an order in which they can be created. A definition
// comes from any script of the keyspace, or else from the SSTable whose header has the most fields of it.
// It also fills in SourceTable::unlisted_columns.
base::Task<void> AddMissingTypes(base::FileSystem& fs, SourceTables* sources);

}  // namespace tholos::migrate
