#include "cql/auth/needs.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/errors.h"

namespace tholos::cql::auth {
namespace {

bool IsOpen(std::string_view keyspace, std::string_view table) {
  constexpr std::string_view kOfSystem[] = {"local", "peers", "peers_v2", "size_estimates",
                                            "table_estimates"};
  if (keyspace == "system") return std::ranges::find(kOfSystem, table) != std::end(kOfSystem);
  // These views have no rows about tables, or only those that the role may read (system/cluster_views.h).
  constexpr std::string_view kViews[] = {"statements",       "slow_queries",    "hot_partitions",
                                         "large_partitions", "metrics_history", "nodes",
                                         "table_status"};
  if (keyspace == "system_views") return std::ranges::count(kViews, table) > 0;
  return keyspace == "system_schema" || keyspace == "system_virtual_schema" ||
         keyspace == "system_traces";
}

}  // namespace

bool IsKeyspaceOfNodes(std::string_view keyspace) {
  constexpr std::string_view kAll[] = {
      "system",       "system_schema",      "system_auth",  "system_traces",
      "system_local", "system_distributed", "system_views", "system_virtual_schema"};
  return std::ranges::find(kAll, keyspace) != std::end(kAll);
}

Need::Need(Permission permission, const Resource& resource)
    : permission(permission), resource(resource.Shown()) {
  for (std::optional<Resource> at = resource; at; at = at->Parent()) {
    const bool all = at->kind == Resource::Kind::kAllKeyspaces;
    if (all && IsKeyspaceOfNodes(resource.keyspace)) break;
    granted_on.push_back(at->Stored());
  }
}

absl::Status Unauthorized(std::string_view message) {
  return base::MakeRequestError({.kind = base::RequestErrorKind::kUnauthorized}, message);
}

Needs To(Permission permission, const Resource& resource) {
  Needs needs;
  needs.all.emplace_back(permission, resource);
  return needs;
}

Needs ToRead(const std::string& keyspace, const std::string& table) {
  if (IsOpen(keyspace, table)) return {};
  return To(Permission::kSelect, Resource::Table(keyspace, table));
}

Needs ToWrite(const std::string& keyspace, const std::string& table, bool reads) {
  Needs needs = To(Permission::kModify, Resource::Table(keyspace, table));
  if (reads) needs.all.emplace_back(Permission::kSelect, Resource::Table(keyspace, table));
  return needs;
}

}  // namespace tholos::cql::auth
