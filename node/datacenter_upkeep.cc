#include "node/datacenter_upkeep.h"

#include <utility>

#include "base/status_macros.h"
#include "cluster/metadata_log.h"
#include "cluster/schema_service.h"
#include "coordinator/system_schema.h"
#include "replica/decisions.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kUpkeepInterval = absl::Seconds(1);
constexpr absl::Duration kUpkeepTimeout = absl::Seconds(5);

base::Task<absl::Status> CreatePaxosTables(ClusterMember* node, const base::Clock* clock,
                                           const base::JobRunner* jobs) {
  const ring::ClusterState::Ptr state = node->cluster();
  if (state->datacenters().size() < 2 || !node->metadata().log().is_leader())
    co_return absl::OkStatus();
  const data::Schema& schema = state->schema();
  for (const data::KeyspaceSchema* keyspace : schema.keyspaces()) {
    const std::string& name = keyspace->name;
    if (name == "system_auth" || coordinator::IsBuiltInKeyspace(name) ||
        schema.FindTable(name, replica::kDecisionsTable) != nullptr ||
        schema.tables(name).empty() || jobs->stopping())
      continue;
    THOLOS_CO_RETURN_IF_ERROR(co_await CreatePaxosTable(node, name, clock->Now() + kUpkeepTimeout));
  }
  co_return absl::OkStatus();
}

}  // namespace

base::Task<absl::Status> CreatePaxosTable(ClusterMember* node, std::string keyspace,
                                          base::Deadline deadline) {
  const auto create = [&keyspace](const data::Schema& schema,
                                  int64_t now_micros) -> absl::StatusOr<data::Schema> {
    data::TableSchema table = replica::DecisionsTable(keyspace);
    if (schema.FindTable(keyspace, table.name) != nullptr) return schema;
    table.id = schema.NewTableId(table);
    return schema.WithTable(std::move(table), now_micros);
  };
  co_return (co_await node->schema().Apply(create, deadline)).status();
}

void StartDatacenterUpkeep(ClusterMember& node, const NodeDeps& deps, base::SeededBugs faults,
                           base::JobRunner& jobs) {
  if (!faults.Has("paxos_table_on_demand"))
    jobs.Start({.name = "datacenters.paxos_tables", .period = kUpkeepInterval}, CreatePaxosTables,
               &node, &deps.clock, &jobs);
}

}  // namespace tholos::node
