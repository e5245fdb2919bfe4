// Reads a virtual table for a command of the tool.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/connection.h"

namespace tholos::cli {

struct ViewContents {
  using Row = std::map<std::string, v1::Value>;  // by column
  std::vector<Row> rows;
  std::vector<std::string> warnings;  // what the rows lack, such as a node's
  std::vector<std::string> hidden;    // what this role may not see
};

// Reads all pages of SELECT `columns` FROM system_views.`view` WHERE `where`. Without a condition, it prints a note on what is hidden.
absl::StatusOr<ViewContents> ReadView(Connection& connection, const std::string& view,
                                      const std::string& columns = "*",
                                      const std::string& where = "");

}  // namespace tholos::cli
