#include "node/datacenter_upkeep.h"

#include <algorithm>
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
// Another datacenter may have taken this one for dead without its noticing.
constexpr absl::Duration kRolesReadInterval = absl::Minutes(10);

bool IsFirstLiveNodeOfDatacenter(const Node& node, const ring::ClusterState& state) {
  for (const auto& [id, other] : state.nodes())
    if (state.DatacenterOf(id) == state.DatacenterOf(node.id()) && node.liveness().IsAlive(id))
      return id == node.id();
  return false;
}

base::Task<absl::Status> ReadRolesAtQuorum(Node& node, const base::Clock& clock,
                                           const base::JobRunner& jobs) {
  const ring::ClusterState::Ptr state = node.cluster();
  for (const auto& table : state->schema().tables("system_auth")) {
    if (coordinator::IsHiddenTable(table->name)) continue;
    cql::QueryOptions options;
    options.who = cql::auth::Identity::Node();
    options.consistency = coordinator::ConsistencyLevel::kQuorum;
    options.page_size = 1000;
    do {
      if (jobs.stopping()) co_return absl::CancelledError("the node is stopping");
      options.deadline = clock.Now() + kUpkeepTimeout;
      THOLOS_CO_ASSIGN_OR_RETURN(
          const cql::QueryResult page,
          co_await node.queries().Execute("SELECT * FROM " + table->QualifiedName(), options));
      options.paging_state = std::get<cql::RowsResult>(page.result).paging_state;
    } while (!options.paging_state.empty());
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> CreatePaxosTables(Node* node, const base::Clock* clock,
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

using LiveNodes = decltype(std::declval<gossip::LivenessView>().Snapshot());

// It fails for as long as the datacenter is cut off.
base::Task<absl::Status> KeepRolesCurrent(Node* node, const base::Clock* clock,
                                          const base::JobRunner* jobs, LiveNodes& alive,
                                          base::MonotonicTime& due, base::Job& job) {
  const LiveNodes before = std::exchange(alive, node->liveness().Snapshot());
  if (!std::ranges::includes(*before, *alive)) due = clock->Now();
  const ring::ClusterState::Ptr state = node->cluster();
  if (state->datacenters().size() < 2 || !IsFirstLiveNodeOfDatacenter(*node, *state))
    co_return absl::OkStatus();
  if (clock->Now() < due) co_return job.Skip();
  absl::Status read = co_await ReadRolesAtQuorum(*node, *clock, *jobs);
  due = clock->Now() + (read.ok() ? kRolesReadInterval : 2 * kUpkeepTimeout);
  co_return read;
}

}  // namespace

base::Task<absl::Status> CreatePaxosTable(Node* node, std::string keyspace,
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

void StartDatacenterUpkeep(Node& node, const NodeDeps& deps, base::SeededBugs faults,
                           base::JobRunner& jobs) {
  if (!faults.Has("paxos_table_on_demand"))
    jobs.Start({.name = "datacenters.paxos_tables", .period = kUpkeepInterval}, CreatePaxosTables,
               &node, &deps.clock, &jobs);
  jobs.Start({.name = "datacenters.roles", .period = kUpkeepInterval}, KeepRolesCurrent, &node,
             &deps.clock, &jobs, node.liveness().Snapshot(), deps.clock.Now());
}

}  // namespace tholos::node
