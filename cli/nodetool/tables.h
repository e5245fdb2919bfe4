// The tables that a verb is about: "[<keyspace> <tables>...]".
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/nodetool/node_client.h"

namespace tholos::cli::nodetool {

struct TableName {
  std::string keyspace;
  std::string table;
};

// All of the keyspaces that users made if none is named. Throws UsageError where there is no such keyspace
// or table.
std::vector<TableName> TablesOf(const pb::GetSchemaResponse& schema,
                                const std::vector<std::string>& arguments);
// The arguments name whole keyspaces, never single tables.
std::vector<TableName> TablesOfKeyspaces(const pb::GetSchemaResponse& schema,
                                         const std::vector<std::string>& keyspaces);

}  // namespace tholos::cli::nodetool
