// The query processor of a node: text -> parse -> analysis -> plan -> coordinator or schema
// service.
//
//   Prepare          text -> plan, kept under its id
//   ExecutePrepared  id -> plan; values; run        (no parsing, no analysis)
//   Execute          text -> plan; values; run
//
// A plan (plan.h) is what analysis makes of a statement for one schema: immutable, shared, executed
// any number of times. Each shard keeps the plans it uses (prepared_cache.h).
//
// Every method must be called on a shard; it ends on the same shard.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/metrics.h"
#include "base/random.h"
#include "base/seeded_bugs.h"
#include "base/tunable.h"
#include "cluster/role_service.h"
#include "cluster/schema_service.h"
#include "coordinator/coordinator.h"
#include "cql/audit.h"
#include "cql/clients.h"
#include "cql/limits.h"
#include "cql/node_views.h"
#include "cql/query_processor.h"
#include "cql/running_statements.h"
#include "cql/table_size.h"
#include "cql/watchable.h"
#include "ring/cluster_state.h"

namespace tholos::cql {

namespace auth {
class Roles;
}

class ShardStatistics;

// Sends a statement to the shard of a node that owns `token`, and returns what Processor::ServeForward has returned there.
using ForwardSender = std::function<base::Task<absl::StatusOr<std::string>>(
    ring::NodeId node, data::Token token, std::string message, base::Deadline deadline)>;

// All references outlive the processor.
struct QueryProcessorDeps {
  const base::Clock& clock;
  base::Random& random;
  base::Executor& executor;
  const ring::ClusterStateHolder& state;
  coordinator::Coordinator& coordinator;
  cluster::SchemaService& schema;
  cluster::RoleService& roles;
  base::Metrics& metrics;
  QueryLimits limits;
  // Shown by system.local.
  ring::NodeId local_node;
  std::string cluster_name = "tholos";
  // Shown by system_views.clients, if there is one.
  const ClientList* clients = nullptr;
  // The share of requests that are traced though they did not ask for it; null: none is. Their clients
  // are not told: system_traces.sessions lists them.
  const std::atomic<double>* trace_probability = nullptr;
  // Whether clients may do only what their roles are allowed (auth/roles.h); else everything.
  bool enforce_permissions = false;
  AuditLog* audit = nullptr;  // null: none
  // Without it, system.size_estimates is empty.
  TableSizeSource table_size;
  NodeViewSource node_views = nullptr;
  ClusterViewSource cluster_views = nullptr;
  std::vector<ShardStatistics*> statistics = {};  // by shard; empty: none are kept
  // Prepared conditional writes and increments run on the shard that has their partition, unless this limit is set.
  // Each shard applies it to the requests that it receives.
  base::Tunable<uint32_t> partition_write_rate = 0;
  bool transactions_return_applied = true;
  base::SeededBugs faults = {};
  std::vector<RunningStatements*> running = {};  // by shard; empty: statements are not listed
  StatementCanceller cancel = nullptr;
  size_t statement_pool_bytes = kStatementPoolBytesMax;  // Of each shard (statement_memory.h).
  size_t request_memory_max = kRequestMemoryMax;         // Overdraft::bytes_max
  ForwardSender forward = nullptr;  // null: every statement runs where it arrives
};

// The real QueryProcessor, with what the node and Watch need of it.
class Processor : public QueryProcessor, public Watchable {
 public:
  virtual auth::Roles& roles() = 0;
  // Replaces the limits that the current shard checks while it executes statements.
  virtual void SetLimitsOfShard(const QueryLimits& limits) = 0;
  // Runs a statement that another node or shard has sent (forwarder.h).
  virtual base::Task<absl::StatusOr<std::string>> ServeForward(std::string message,
                                                               base::Deadline deadline) = 0;
};

std::unique_ptr<Processor> MakeQueryProcessor(QueryProcessorDeps deps);

}  // namespace tholos::cql
