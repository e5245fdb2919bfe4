#include "cql/system_tables.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "cql/system/cluster_views.h"
#include "cql/system/index_tables.h"
#include "cql/system/row_collector.h"
#include "cql/system/size_estimates.h"
#include "cql/system/traces.h"
#include "data/schema/views.h"
#include "data/vector_source.h"

namespace tholos::cql {
namespace {

// A view is built for the whole cluster, so all nodes have the same status.
void AddViewBuildRows(const ring::ClusterState& state, RowCollector* out) {
  const std::string& table = out->table().name;
  for (const auto& [id, view] : state.schema().views()) {
    const bool complete = view->build.complete;
    const auto add = [&](RowCollector::Fields fields) {
      fields["keyspace_name"] = view->shown->keyspace;
      fields["view_name"] = view->shown->name;
      out->Add(fields);
    };
    if (table == "built_views" && complete) add({{"status_replicated", data::EncodeBoolean(true)}});
    if (table == "view_builds_in_progress" && !complete)
      add({{"start_token", std::to_string(data::kMinToken)},
           {"end_token", std::to_string(data::kMinToken)}});
    if (table != "view_build_status") continue;
    for (const auto& [host, node] : state.nodes())
      add({{"host_id", std::string(host.AsBytes())}, {"status", complete ? "SUCCESS" : "STARTED"}});
  }
}

base::Task<absl::Status> AddSystemRows(Request& request, std::optional<data::DecoratedKey> key,
                                       RowCollector& rows) {
  const data::TableSchema& table = rows.table();
  if (IsEstimateTable(table)) {
    co_await AddEstimateRows(request, std::move(key), &rows);
  } else if (IsIndexTable(table)) {
    const auto unbuilt = co_await request.services->coordinator.UnbuiltIndexes();
    AddIndexRows(request.state->schema(), unbuilt, &rows);
  } else if (table.name == "built_views" || table.name.starts_with("view_build")) {
    AddViewBuildRows(*request.state, &rows);
  } else if (table.keyspace == cluster::kRolesKeyspace) {
    AddRoleRows(request, key, &rows);
  } else if (table.keyspace == "system") {
    AddClusterRows(request, &rows);
  } else if (IsClusterView(table)) {
    THOLOS_CO_RETURN_IF_ERROR(co_await AddClusterViewRows(&request, &rows));
  } else if (table.keyspace == "system_views") {
    AddViewRows(request, &rows);
    if (request.services->node_views)
      THOLOS_CO_RETURN_IF_ERROR(co_await request.services->node_views(&rows));
  } else if (IsSystemKeyspace(table.keyspace)) {
    co_await AddSchemaRows(request.state->schema_ptr(), SystemTables(request.state->schema()),
                           &rows);
  }
  co_return absl::OkStatus();
}

}  // namespace

bool IsSystemKeyspace(std::string_view keyspace) {
  return keyspace == "system" || keyspace == "system_schema" || IsVirtualKeyspace(keyspace);
}

bool IsVirtualKeyspace(std::string_view keyspace) {
  return keyspace == "system_views" || keyspace == "system_virtual_schema";
}

bool KeyspaceExists(const data::Schema& schema, std::string_view keyspace) {
  return IsSystemKeyspace(keyspace) || schema.FindKeyspace(keyspace) != nullptr ||
         std::ranges::any_of(SystemTables(), [keyspace](const SystemTablePtr& table) {
           return table->keyspace == keyspace;
         });
}

bool ResourceExists(const auth::Resource& resource, const data::Schema& schema) {
  if (resource.kind != auth::Resource::Kind::kTable)
    return resource.keyspace.empty() || KeyspaceExists(schema, resource.keyspace);
  return schema.FindTable(resource.keyspace, resource.name) != nullptr ||
         schema.FindView(resource.keyspace, resource.name) != nullptr ||
         FindSystemTable(resource.keyspace, resource.name) != nullptr;
}

bool IsProtectedKeyspace(std::string_view keyspace) {
  return IsSystemKeyspace(keyspace) || coordinator::IsBuiltInKeyspace(keyspace);
}

const std::vector<std::shared_ptr<const data::TableSchema>>& SystemTables() {
  static const auto* tables = [] {
    auto* all = new std::vector<SystemTablePtr>;
    for (auto& some : {ClusterTables(), EmptyTables(), EstimateTables(), IndexTables(), RoleViews(),
                       SchemaTables(), ViewTables(), ClusterViews()}) {
      all->insert(all->end(), some.begin(), some.end());
    }
    // By keyspace and name, as they are described.
    std::ranges::sort(*all, {}, [](const SystemTablePtr& table) {
      return std::pair<std::string_view, std::string_view>(table->keyspace, table->name);
    });
    return all;
  }();
  return *tables;
}

std::vector<SystemTablePtr> SystemTables(const data::Schema& schema) {
  std::vector<SystemTablePtr> tables = SystemTables();
  std::erase_if(tables, [&schema](const SystemTablePtr& table) {
    return schema.FindTable(table->keyspace, table->name) != nullptr;
  });
  return tables;
}

bool IsSystemTable(const data::TableSchema& table) {
  // Most are not, and this is asked for every request.
  if (!table.keyspace.starts_with("system")) return false;
  const SystemTablePtr found = FindSystemTable(table.keyspace, table.name);
  return found != nullptr && found->id == table.id;
}

bool HasOwnReader(const data::TableSchema& table) {
  return IsSystemTable(table) || IsTraceTable(table);
}

auth::Needs NeedsToSelect(const data::TableSchema& table) {
  if (IsTraceTable(table)) return {};
  auth::Needs needs = auth::ToRead(table.keyspace, table.name);
  if (IsSystemTable(table)) {
    const auto declared =
        std::static_pointer_cast<const SystemTable>(FindSystemTable(table.keyspace, table.name));
    if (declared->readers == Readers::kEveryRole) return {};
    if (table.keyspace != cluster::kRolesKeyspace) needs.duty = auth::Duty::kMonitor;
  }
  return needs;
}

std::shared_ptr<const data::TableSchema> FindSystemTable(std::string_view keyspace,
                                                         std::string_view table) {
  for (const auto& candidate : SystemTables()) {
    if (candidate->keyspace == keyspace && candidate->name == table) return candidate;
  }
  return nullptr;
}

base::Task<absl::StatusOr<coordinator::ReadPage>> ReadSystemTable(const data::TableSchema& table,
                                                                  Request& request,
                                                                  data::ReadCommand command) {
  if (IsTraceTable(table)) co_return co_await ReadTraces(table.name, &request, std::move(command));
  RowCollector rows(table, command);
  THOLOS_CO_RETURN_IF_ERROR(co_await AddSystemRows(request, command.key, rows));
  auto source = data::VectorSource(rows.Take(), data::Selection::Of(command));
  THOLOS_CO_ASSIGN_OR_RETURN(data::ReadResult result,
                             co_await data::Collect(std::move(source), command));
  coordinator::ReadPage page;
  if (result.more || rows.is_cut()) page.next = data::LastPosition(result);
  page.needed = result.needed;
  page.partitions = std::move(result.partitions);
  co_return page;
}

}  // namespace tholos::cql
