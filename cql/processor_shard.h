// What each shard of the query processor has of its own. Internal to processor.cc and planner.cc.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cql/auth/roles.h"
#include "cql/paging.h"
#include "cql/plan.h"
#include "cql/prepared_cache.h"
#include "cql/processor.h"
#include "cql/role_classes.h"
#include "cql/statements/point_read.h"
#include "cql/statements/point_write.h"
#include "ring/features.h"

namespace tholos::cql {

struct ProcessorShard {
  // The labels of tholos_cql_statements_total, as Plan::kind gives them.
  static constexpr std::string_view kKinds[] = {"select",
                                                "insert",
                                                "update",
                                                "delete",
                                                "use",
                                                "create_table",
                                                "drop_table",
                                                "create_keyspace",
                                                "drop_keyspace",
                                                "describe",
                                                "batch",
                                                "truncate",
                                                "alter_keyspace",
                                                "alter_table",
                                                "create_type",
                                                "alter_type",
                                                "drop_type",
                                                "create_role",
                                                "alter_role",
                                                "drop_role",
                                                "grant",
                                                "revoke",
                                                "list_roles",
                                                "list_permissions",
                                                "transaction",
                                                "service_level",
                                                "list_service_levels",
                                                "cancel"};

  ProcessorShard(const QueryProcessorDeps& deps, auth::Roles& roles, RoleClasses& all_classes,
                 Overdraft& overdraft, int index)
      : services{deps.clock,
                 deps.coordinator,
                 deps.schema,
                 deps.limits,
                 deps.local_node,
                 deps.cluster_name,
                 deps.clients,
                 deps.random.Stream(base::StrCat("cql-", index)),
                 base::SecureUuids(deps.random),
                 {MemoryPool(deps.statement_pool_bytes), overdraft}},
        plans(deps.limits.prepared_plan_bytes_max),
        state(deps.state),
        point_writer(services, deps.executor, deps.partition_write_rate),
        classes(all_classes) {
    services.cancel = deps.cancel;
    if (!deps.running.empty()) running = deps.running[index];
    services.roles = &roles;
    services.table_size = deps.table_size;
    services.node_views = deps.node_views;
    services.faults = deps.faults;
    services.cluster_views = deps.cluster_views;
    if (!deps.statistics.empty()) services.statistics = deps.statistics[index];
    const std::string label = base::StrCat(index);
    for (const std::string_view kind : kKinds) {
      statements.emplace_back(
          kind,
          &deps.metrics.AddCounter("tholos_cql_statements_total", "Statements executed, by kind.",
                                   {{"kind", std::string(kind)}, {"shard", label}}));
    }
    errors = &deps.metrics.AddCounter("tholos_cql_errors_total",
                                      "Statements that ended with an error.", {{"shard", label}});
    analyses = &deps.metrics.AddCounter("tholos_cql_analyses_total",
                                        "Statements parsed and analysed.", {{"shard", label}});
  }

  void Count(std::string_view kind) {
    for (const auto& [known, counter] : statements) {
      if (known == kind) return counter->Add();
    }
  }

  // When a request begins, if anything needs that.
  base::MonotonicTime StartTime() const {
    return services.statistics == nullptr && running == nullptr ? base::MonotonicTime()
                                                                : services.clock.Now();
  }

  const auth::Rights* KnownRights(const auth::Identity& who) const {
    return who.login_granted.has_value() || services.roles->enforced()
               ? services.roles->RightsOf(who.role)
               : nullptr;
  }

  base::WorkOwner OwnerOf(const auth::Identity& who) {
    base::WorkOwner owner{.work_class = classes.Of(who).id, .is_admin = who.is_node};
    if (const auth::Rights* rights = KnownRights(who)) {
      owner.shares = rights->level.shares;
      owner.is_admin = rights->is_superuser || rights->duty == auth::Duty::kOperator;
      owner.is_interactive =
          rights->level.workload == cluster::ServiceLevel::Workload::kInteractive;
    }
    return owner;
  }

  absl::Duration TimeoutOf(const auth::Identity& who) const {
    const auth::Rights* rights = KnownRights(who);
    return rights == nullptr ? absl::InfiniteDuration() : rights->level.timeout;
  }

  const ring::ClusterState::Ptr& State() { return state.Get(); }

  Services services;
  PreparedPlans plans;
  std::set<PreparedId> being_planned;  // because `plans` lacks them
  base::Event planned;
  ring::ClusterStateCache state;
  PointReadBuffers point_buffers;
  RowsResult point_result;
  PointWriter point_writer;
  RoleClasses::Cache classes;
  RunningStatements* running = nullptr;
  std::vector<const WritePlan*> point_plans;
  std::vector<std::pair<std::string_view, base::Counter*>> statements;
  base::Counter* errors = nullptr;
  base::Counter* analyses = nullptr;
};

// One execution on the general path: it is listed, and its work belongs to its role. What the node runs for itself, or as part of
// another statement, is not listed and keeps the current owner. The arguments outlive it.
class Execution {
 public:
  // `plan` is null for a batch.
  Execution(ProcessorShard& shard, const Plan* plan, const auth::Identity& who,
            const QueryOptions& options, base::MonotonicTime began)
      : running_(who.is_node && options.client.empty() ? nullptr : shard.running,
                 {.text = plan == nullptr ? "BEGIN BATCH" : plan->text(),
                  .role = shard.classes.Of(who).role,
                  .client = options.client,
                  .began = began,
                  .reader = plan != nullptr && plan->kind() == "select" ? &who : nullptr,
                  .receiver = options.receiver,
                  .needs = plan == nullptr ? nullptr : &plan->needs()}),
        scope_(OwnerFor(shard, who, running_)) {}

  RunningStatement& running() { return running_; }
  // False: the scan whose next page it asks for has been cancelled.
  bool Begin(Request& request) {
    if (const uint64_t scan = TakeScanId(&request.paging_state)) running_.Continue(scan);
    return running_.cancellation().ok();
  }
  absl::Status End(Request& request, absl::Status status) {
    if (!running_.cancellation().ok()) return running_.cancellation();
    auto* rows = std::get_if<RowsResult>(&request.result.result);
    if (status.ok() && rows != nullptr && !rows->paging_state.empty() && running_.id() != 0 &&
        feature::kScanIds.IsOnAt(request.state->transition().format_level)) {
      PrependScanId(running_.scan_id(), &rows->paging_state);
      running_.Pause();
    }
    return status;
  }

 private:
  static base::WorkOwner OwnerFor(ProcessorShard& shard, const auth::Identity& who,
                                  const RunningStatement& running) {
    base::WorkOwner owner = base::CurrentOwner();
    if (!who.is_node && owner.work_class != base::WorkOwner::kOperator) owner = shard.OwnerOf(who);
    owner.statement = running.id();
    return owner;
  }

  RunningStatement running_;
  const base::OwnerScope scope_;
};

}  // namespace tholos::cql
