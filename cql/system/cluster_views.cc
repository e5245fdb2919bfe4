#include "cql/system/cluster_views.h"

#include <algorithm>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/roles.h"
#include "cql/statistics/normalize.h"

namespace tholos::cql {
namespace {

// An empty name stands for several tables or keyspaces, and needs the permission on all of them.
auth::Needs NeedsToSee(const RowCollector::Fields& row, const auth::Identity& who) {
  if (row.contains("cancellable"))
    return {.superusers_only =
                row.at("role") == who.role ? "" : "It is a statement of another role"};
  // The error of a job may quote the keys of any table.
  if (row.contains("last_error_at"))
    return auth::To(auth::Permission::kSelect, auth::Resource::AllKeyspaces());
  if (!row.contains("keyspace_name")) return {};
  const std::string& keyspace = row.at("keyspace_name");
  const std::string& table = row.at("table_name");
  auth::Resource resource = auth::Resource::Table(keyspace, table);
  if (table.empty()) resource = auth::Resource::AllTables(keyspace);
  if (keyspace.empty()) resource = auth::Resource::AllKeyspaces();
  // An import reads table_writes, and needs only MODIFY.
  return auth::To(row.contains("flushed") ? auth::Permission::kModify : auth::Permission::kSelect,
                  resource);
}

// What a role that monitors sees of a row that it may not read. False: nothing.
bool HideValues(const std::string& view, size_t number, RowCollector::Fields* row) {
  if (view == "hot_partitions" || view == "large_partitions") return false;
  if (row->contains("last_error")) (*row)["last_error"] = "(hidden)";
  if (view == "running_statements") (*row)["query"] = NormalizeStatement((*row)["query"]);
  if (view != "findings") return true;
  std::string& key = (*row)["partition_key"];
  if (HideValuesOfFinding(!key.empty(), &(*row)["evidence"])) row->erase("commands");
  if (!key.empty()) key = base::StrCat("(hidden ", number, ")");
  return true;
}

std::string HiddenRowsWarning(const std::string& view) {
  if (view == "jobs")
    return "jobs that have had errors are hidden: that needs SELECT on all keyspaces";
  if (view == "running_statements")
    return "the statements of other roles are hidden: that needs the role tholos_monitor";
  return base::StrCat(view == "findings" ? "findings" : "rows",
                      " about tables that this role may not ",
                      view == "table_writes" ? "write" : "read", " are hidden");
}

SystemTablePtr HistoryView(const char* name, const char* comment) {
  return MakeSystemTable("system_views", name, Readers::kEveryRole,
                         {.partition = 1, .clustering = 1},
                         {{"cluster_name", "text"},
                          {"timestamp", "timestamp"},
                          {"errors_per_second", "double"},
                          {"load_bytes", "bigint"},
                          {"nodes", "bigint"},
                          {"read_p50th_ms", "double"},
                          {"read_p99th_ms", "double"},
                          {"reads_per_second", "double"},
                          {"write_p50th_ms", "double"},
                          {"write_p99th_ms", "double"},
                          {"writes_per_second", "double"}},
                         comment);
}

}  // namespace

const std::vector<SystemTablePtr>& ClusterViews() {
  static const auto* views = new std::vector<SystemTablePtr>{
      MakeSystemTable("system_views", "statements", Readers::kEveryRole,
                      {.partition = 2, .clustering = 1},
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"query", "text"},
                       {"calls", "bigint"},
                       {"errors", "bigint"},
                       {"max_ms", "double"},
                       {"mean_ms", "double"},
                       {"p50th_ms", "double"},
                       {"p99th_ms", "double"},
                       {"roles", "frozen<list<text>>"},
                       {"rows_read", "bigint"},
                       {"rows_returned", "bigint"},
                       {"scans", "bigint"},
                       {"tombstones_read", "bigint"},
                       {"total_ms", "double"}},
                      "statistics by normalized statement"),
      MakeSystemTable("system_views", "slow_queries", Readers::kEveryRole,
                      {.partition = 2, .clustering = 3},
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"timestamp", "timestamp"},
                       {"node", "text"},
                       {"id", "bigint"},
                       {"duration_ms", "double"},
                       {"error", "text"},
                       {"query", "text"},
                       {"role", "text"},
                       {"rows_read", "bigint"},
                       {"tombstones_read", "bigint"}},
                      "recent slow statements"),
      MakeSystemTable("system_views", "running_statements", Readers::kEveryRole,
                      {.partition = 1, .clustering = 0},
                      {{"id", "text"},
                       {"age_ms", "double"},
                       {"cancellable", "boolean"},
                       {"client", "text"},
                       {"cpu_ms", "double"},
                       {"keyspace_name", "text"},
                       {"node", "text"},
                       {"query", "text"},
                       {"role", "text"},
                       {"table_name", "text"}},
                      "the statements that are running now"),
      MakeSystemTable("system_views", "hot_partitions", Readers::kEveryRole,
                      {.partition = 2, .clustering = 1},
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"partition_key", "text"},
                       {"reads", "bigint"},
                       {"reads_by_second", "frozen<list<bigint>>"},
                       {"writes", "bigint"},
                       {"writes_by_second", "frozen<list<bigint>>"}},
                      "the most requested partitions of the last minute"),
      MakeSystemTable("system_views", "large_partitions", Readers::kEveryRole,
                      {.partition = 2, .clustering = 1},
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"partition_key", "text"},
                       {"node", "text"},
                       {"size_bytes", "bigint"}},
                      "the largest partitions in SSTables"),
      HistoryView("metrics_history", "requests of the last hour"),
      HistoryView("metrics_history_48h", "requests of the last 48 hours"),
      MakeSystemTable("system_views", "events", Readers::kEveryRole,
                      {.partition = 1, .clustering = 3},
                      {{"cluster_name", "text"},
                       {"timestamp", "timestamp"},
                       {"kind", "text"},
                       {"description", "text"},
                       {"keyspace_name", "text"},
                       {"nodes", "frozen<list<text>>"},
                       {"table_name", "text"}},
                      "restarts and changes of the last 48 hours"),
      MakeSystemTable("system_views", "failures", Readers::kEveryRole,
                      {.partition = 1, .clustering = 3},
                      {{"kind", "text"},
                       {"datacenter", "text"},
                       {"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"last_at", "timestamp"},
                       {"last_error", "text"},
                       {"last_minute", "bigint"},
                       {"total", "bigint"}},
                      "requests that have recently failed"),
      MakeSystemTable("system_views", "jobs", Readers::kGranted, {.partition = 1, .clustering = 1},
                      {{"name", "text"},
                       {"node", "text"},
                       {"failures", "bigint"},
                       {"last_error", "text"},
                       {"last_error_at", "timestamp"},
                       {"last_success_at", "timestamp"},
                       {"state", "text"},
                       {"steps", "bigint"},
                       {"total_ms", "double"}},
                      "the background jobs of each node"),
      MakeSystemTable("system_views", "nodes", Readers::kEveryRole,
                      {.partition = 1, .clustering = 0},
                      {{"host_id", "text"},
                       {"address", "text"},
                       {"client_address", "text"},
                       {"datacenter", "text"},
                       {"disk_bytes", "bigint"},
                       {"disk_free_bytes", "bigint"},
                       {"expected_bytes", "bigint"},
                       {"load_bytes", "bigint"},
                       {"owns", "double"},
                       {"owns_keyspace", "text"},
                       {"rack", "text"},
                       {"release", "text"},
                       {"responded", "boolean"},
                       {"restoring", "boolean"},
                       {"ring_change", "text"},
                       {"sickness", "text"},
                       {"state", "text"},
                       {"streamed_bytes", "bigint"},
                       {"tokens", "frozen<list<text>>"},
                       {"up", "boolean"},
                       {"uptime_seconds", "bigint"},
                       {"waits_for", "text"},
                       {"withdrawn", "boolean"}},
                      "the members of the cluster"),
      MakeSystemTable("system_views", "table_status", Readers::kEveryRole,
                      {.partition = 1, .clustering = 1},
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"disk_bytes", "bigint"},
                       {"last_cluster_backup", "timestamp"},
                       {"max_partition_bytes", "bigint"},
                       {"memtable_bytes", "bigint"},
                       {"pending_compactions", "bigint"},
                       {"repair_horizon", "timestamp"},
                       {"repair_overdue", "boolean"},
                       {"replicated", "boolean"},
                       {"rows_estimate", "bigint"},
                       {"sstables", "bigint"},
                       {"tombstones", "bigint"}},
                      "size and upkeep of each table"),
      MakeSystemTable("system_views", "table_writes", Readers::kEveryRole,
                      {.partition = 1, .clustering = 1},
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"flushed", "boolean"},
                       {"unpurged_seconds", "bigint"}},
                      "the tables that clients have written to"),
      MakeSystemTable("system_views", "findings", Readers::kGranted,
                      {.partition = 1, .clustering = 2},
                      {{"check_name", "text"},
                       {"subject", "text"},
                       {"partition_key", "text"},
                       {"advice", "text"},
                       {"commands", "frozen<list<text>>"},
                       {"evidence", "text"},
                       {"keyspace_name", "text"},
                       {"nodes", "frozen<list<text>>"},
                       {"severity", "text"},
                       {"table_name", "text"}},
                      "the findings of the doctor"),
  };
  return *views;
}

bool HideValuesOfFinding(bool has_partition_key, std::string* evidence) {
  const size_t rows = evidence->find(kRowsInEvidence);
  evidence->resize(std::min({evidence->size(), rows, evidence->find(kErrorInEvidence)}));
  return has_partition_key || rows != std::string::npos;
}

bool IsClusterView(const data::TableSchema& table) {
  return std::ranges::any_of(ClusterViews(),
                             [&table](const auto& view) { return view->id == table.id; });
}

base::Task<absl::Status> AddClusterViewRows(Request* request, RowCollector* out) {
  const Services& services = *request->services;
  if (!services.cluster_views) co_return absl::OkStatus();
  const base::Deadline deadline = request->routing.deadline;
  THOLOS_CO_ASSIGN_OR_RETURN(ClusterViewRows view,
                             co_await services.cluster_views(out->table().name, deadline));
  const std::string& name = out->table().name;
  const auto may = [&](const auth::Needs& needs) {
    return services.roles->Check(request->who, needs).ok();
  };
  const bool monitors = may(auth::OfDuty(auth::Duty::kMonitor));
  // A finding that is about no table may quote an error about any.
  const bool hides_findings = name == "findings" && !may(auth::To(auth::Permission::kSelect,
                                                                  auth::Resource::AllKeyspaces()));
  bool has_hidden_rows = false;
  bool has_hidden_values = false;
  for (size_t i = 0; i < view.rows.size(); ++i) {
    RowCollector::Fields& row = view.rows[i];
    const bool allowed = may(NeedsToSee(row, request->who));
    bool shown = allowed;
    if (allowed ? hides_findings && !row.contains("keyspace_name") : monitors) {
      const RowCollector::Fields whole = row;
      shown = HideValues(name, i, &row);
      has_hidden_values |= shown && row != whole;
    }
    if (shown) out->Add(row);
    has_hidden_rows |= !shown;
    co_await base::YieldIfDue();
  }
  if (has_hidden_rows) view.warnings.push_back(HiddenRowsWarning(name));
  if (has_hidden_values)
    view.warnings.emplace_back("keys, literals and errors that this role may not read are hidden");
  std::vector<std::string>& warnings = request->result.warnings;
  for (std::string& warning : view.warnings)
    if (std::ranges::count(warnings, warning) == 0) warnings.push_back(std::move(warning));
  co_return absl::OkStatus();
}

}  // namespace tholos::cql
