#include "cli/nodetool/tables.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "cli/nodetool/arguments.h"

namespace tholos::cli::nodetool {

pb::GetSchemaResponse SchemaForNames(NodeClient& node, bool names_keyspaces) {
  pb::GetSchemaRequest request;
  request.set_built_in(names_keyspaces);
  return node.Call(&pb::Admin::Stub::GetSchema, request);
}

bool IsVirtualKeyspace(std::string_view name) {
  return name == "system" || name == "system_auth" || name == "system_distributed" ||
         name == "system_schema" || name == "system_views" || name == "system_virtual_schema";
}

std::vector<TableName> TablesOf(const pb::GetSchemaResponse& schema,
                                const std::vector<std::string>& arguments) {
  if (arguments.empty()) return TablesOfKeyspaces(schema, {});
  std::vector<TableName> all = TablesOfKeyspaces(schema, {arguments[0]});
  if (arguments.size() == 1 || (all.empty() && IsVirtualKeyspace(arguments[0]))) return all;
  for (const pb::SchemaKeyspace& keyspace : schema.keyspaces())
    for (const pb::SchemaTable& view : keyspace.views())
      if (keyspace.name() == arguments[0]) all.push_back({keyspace.name(), view.name()});
  std::vector<TableName> tables;
  for (size_t i = 1; i < arguments.size(); ++i) {
    const auto found = std::find_if(
        all.begin(), all.end(), [&](const TableName& each) { return each.table == arguments[i]; });
    if (found == all.end()) {
      throw UsageError(
          absl::StrCat("Unknown keyspace/cf pair (", arguments[0], ".", arguments[i], ")"));
    }
    tables.push_back(*found);
  }
  return tables;
}

std::vector<TableName> TablesOfKeyspaces(const pb::GetSchemaResponse& schema,
                                         const std::vector<std::string>& keyspaces) {
  std::vector<TableName> tables;
  for (const std::string& name : keyspaces) {
    if (IsVirtualKeyspace(name)) continue;
    const auto& all = schema.keyspaces();
    if (std::none_of(all.begin(), all.end(), [&](const auto& each) { return each.name() == name; }))
      throw UsageError(absl::StrCat("Keyspace [", name, "] does not exist."));
  }
  for (const pb::SchemaKeyspace& keyspace : schema.keyspaces()) {
    if (!keyspaces.empty() &&
        std::find(keyspaces.begin(), keyspaces.end(), keyspace.name()) == keyspaces.end())
      continue;
    for (const pb::SchemaTable& table : keyspace.tables())
      tables.push_back({keyspace.name(), table.name()});
  }
  return tables;
}

}  // namespace tholos::cli::nodetool
