// The names of tables in commands: KEYSPACE.TABLE, KEYSPACE for all its tables, and "*" or nothing for all user tables.
#pragma once

#include <string>
#include <vector>

#include "cli/connection.h"

namespace tholos::cli {

struct NamedTable {
  std::string keyspace;
  std::string table;

  std::string ToString() const { return keyspace + "." + table; }
  template <typename Request>
  Request As() const {
    Request request;
    request.set_keyspace(keyspace);
    request.set_table(table);
    return request;
  }
};

// Ends the command if the keyspace does not exist. The node checks a KEYSPACE.TABLE later, in the request that names it.
std::vector<NamedTable> ResolveTables(Connection& connection, const std::string& name);

}  // namespace tholos::cli
