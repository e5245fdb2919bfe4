#include "cli/table_names.h"

#include <iostream>

namespace tholos::cli {

std::vector<NamedTable> ResolveTables(Connection& connection, const std::string& name) {
  if (name.starts_with('.') || name.ends_with('.'))
    Fail("'" + name + "' is not KEYSPACE or KEYSPACE.TABLE");
  if (const size_t dot = name.find('.'); dot != std::string::npos)
    return {{name.substr(0, dot), name.substr(dot + 1)}};
  const bool all = name.empty() || name == "*";
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::GetSchemaRequest request;
  request.set_built_in(!all);
  v1::GetSchemaResponse schema;
  const grpc::Status status = connection.admin().GetSchema(&context, request, &schema);
  if (!status.ok()) Fail(connection.Explain(status));
  std::vector<NamedTable> tables;
  bool exists = all;
  for (const v1::SchemaKeyspace& keyspace : schema.keyspaces()) {
    if (!all && keyspace.name() != name) continue;
    exists = true;
    for (const v1::SchemaTable& table : keyspace.tables())
      tables.push_back({keyspace.name(), table.name()});
  }
  if (!exists) Fail("there is no keyspace " + name + ". Give KEYSPACE or KEYSPACE.TABLE");
  if (tables.empty())
    std::cerr << "note: there are no tables" << (all ? "" : " in " + name) << "\n";
  return tables;
}

}  // namespace tholos::cli
