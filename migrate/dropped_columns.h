// Reads the source's system_schema.dropped_columns. Medusa's and ScyllaDB's schema.cql do not mention drops, so without that
// table the old values of a column that was dropped and added again would come back.
#pragma once

#include <map>
#include <set>
#include <string>

#include "base/file_system.h"
#include "migrate/schema_script.h"

namespace tholos::migrate {

bool IsDroppedColumnsTable(const TableName& name);

// The files may come from several nodes. The errors are those of SSTableReader.
base::Task<absl::StatusOr<std::map<TableName, DropTimes>>> ReadDroppedColumns(
    base::FileSystem& fs, std::set<std::string> data_files);

}  // namespace tholos::migrate
