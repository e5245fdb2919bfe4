#include "node/monitor/local_reports.h"

#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/system_schema.h"
#include "cql/text.h"
#include "data/schema/stored_tables.h"
#include "data/types/quote_name.h"
#include "node/monitor/table_metrics.h"
#include "node/node_options.h"
#include "repair/service.h"
#include "storage/upkeep.h"

namespace tholos::node::monitor {
namespace {

base::Task<cql::RequestTotals> TotalsOfShard(const cql::ShardStatistics* shard) {
  co_return shard->Totals();
}

base::Task<base::MetricSums> SumMetrics(const base::Metrics* metrics) {
  co_return base::MetricSums(metrics->RenderText());
}

base::Task<HostFacts> ReadHostFacts(const NodeOptions* options) {
  HostFacts facts;
  if (options->host_facts) options->host_facts(&facts);
  co_return facts;
}

std::vector<JobReport> JobsOf(const NodeDeps& deps) {
  std::vector<JobReport> jobs;
  for (const base::JobStatus& job : deps.metrics.jobs().Read(deps.clock)) {
    const char* state = job.running > 0 ? "running" : "waiting";
    if (job.instances == 0) state = "ended";
    if (job.failing_for.has_value()) state = "failing";
    jobs.push_back({job.name, deps.transport.self().ToString(), state, job.steps, job.failures,
                    static_cast<uint64_t>(absl::ToInt64Nanoseconds(job.time)),
                    job.last_success_seconds, job.last_error_seconds,
                    cql::Abbreviate(job.last_error, 1000)});
  }
  return jobs;
}

}  // namespace

bool IsUserTable(const data::TableSchema* table) {
  return table != nullptr && !cql::auth::IsKeyspaceOfNodes(table->keyspace) &&
         !coordinator::IsHiddenTable(table->name);
}

std::string KeyCondition(const data::TableSchema& table, const cql::PartitionName& name) {
  const auto values = data::DecodePartitionKey(table, name.key);
  if (name.key.empty() || !values.ok()) return "";
  std::string text;
  for (size_t i = 0; i < values->size(); ++i) {
    const data::ColumnSchema& column = table.columns[i];
    if (!column.type.Validate((*values)[i]).ok()) return "";
    base::StrAppend(&text, i == 0 ? "" : " AND ", data::QuoteName(column.name), " = ",
                    column.type.ToCqlLiteral((*values)[i]));
  }
  return cql::Abbreviate(text, 1000) == text ? text : "";
}

std::string ShownKey(const data::TableSchema& table, const cql::PartitionName& name) {
  const std::string condition = KeyCondition(table, name);
  return condition.empty() ? base::StrCat("token ", name.token) : condition;
}

LocalReports::LocalReports(ClusterMember& node, const NodeOptions& options, const NodeDeps& deps,
                           Parts parts)
    : node_(node), options_(options), deps_(deps), parts_(std::move(parts)) {
  for (int i = 0; options.statement_statistics && i < deps.executor.shard_count(); ++i)
    shards_.push_back(std::make_unique<cql::ShardStatistics>(
        deps.clock, deps.random.Stream(base::StrCat("statistics-", i)),
        options.coordinator.slow_request));
}

std::vector<cql::ShardStatistics*> LocalReports::statistics() const {
  std::vector<cql::ShardStatistics*> all;
  all.reserve(shards_.size());
  for (const auto& shard : shards_) all.push_back(shard.get());
  return all;
}

base::Task<HostFacts> LocalReports::Host() const {
  return base::RunOn(deps_.executor.background(), ReadHostFacts(&options_));
}

base::Task<base::MetricSums> LocalReports::ReadMetrics() const {
  return base::RunOn(deps_.executor.background(), SumMetrics(&deps_.metrics));
}

void LocalReports::Start(base::JobRunner& jobs) {
  jobs.Start({.name = "monitor.history", .period = UntilNextSample()}, &LocalReports::RecordHistory,
             this, cql::RequestTotals());
  jobs.Start({.name = "monitor.metrics", .period = absl::Seconds(30), .at_once = true},
             &LocalReports::SampleMetrics, this, base::MetricSums(""));
  if (options_.host_facts)
    jobs.Start({.name = "monitor.table_metrics", .period = absl::Seconds(10), .at_once = true},
               PublishTableMetrics, this);
}

base::Task<void> LocalReports::SampleMetrics(base::MetricSums& latest) {
  earlier_metrics_ = latest;
  latest = co_await ReadMetrics();
}

std::vector<Failures> LocalReports::RecentFailures() const {
  const ring::ClusterState::Ptr state = node_.cluster();
  std::vector<Failures> all = parts_.failures.Read();
  if (const ring::NodeInfo* self = state->Find(node_.id())) {
    for (Failures& failures : all) failures.datacenter = self->datacenter;
  }
  return all;
}

// All nodes sample at the same wall times, so that their samples can be added.
absl::Duration LocalReports::UntilNextSample() {
  constexpr int64_t kMicros = HistorySample::kSeconds * 1'000'000;
  // The timer can fire slightly before the wall time that it was set for.
  const int64_t now = deps_.clock.WallMicros();
  sample_end_seconds_ = (((now + (kMicros / 10)) / kMicros) + 1) * HistorySample::kSeconds;
  return absl::Seconds(sample_end_seconds_) - absl::Microseconds(now);
}

base::Task<absl::Status> LocalReports::RecordHistory(cql::RequestTotals& before, base::Job& job) {
  cql::RequestTotals totals;
  for (int i = 0; i < std::ssize(shards_); ++i)
    totals.Merge(co_await base::RunOn(deps_.executor.shard(i), TotalsOfShard(shards_[i].get())));
  totals.errors = parts_.failures.total();
  HistorySample sample{
      .end_seconds = sample_end_seconds_,
      .requests = {totals.reads.Since(before.reads), totals.writes.Since(before.writes),
                   totals.errors - before.errors},
      .load_bytes = parts_.engine.LiveBytes()};
  before = std::move(totals);
  absl::Status saved = co_await history_.Add(std::move(sample));
  job.RunAgainIn(UntilNextSample());
  co_return saved;
}

base::Task<Report> LocalReports::OfShard(int index, View view) {
  cql::ShardStatistics& shard = *shards_[index];
  Report report;
  if (view == View::kStatements) report.statements = shard.Statements();
  if (view == View::kHotPartitions) report.hot = shard.hot().Read();
  if (view == View::kSlowQueries) report.slow.assign(shard.slow().begin(), shard.slow().end());
  for (cql::SlowStatement& slow : report.slow) {
    slow.node = deps_.transport.self().ToString();
    slow.id = (slow.id * shards_.size()) + index;
  }
  co_return report;
}

base::Task<absl::StatusOr<Report>> LocalReports::WrittenTables() {
  const ring::ClusterState::Ptr state = node_.cluster();
  Report report;
  for (const auto& table : state->schema().tables()) {
    if (!IsUserTable(table.get())) continue;
    const auto stats = co_await parts_.engine.Stats(table->id);
    if (absl::IsNotFound(stats.status())) continue;  // It was dropped meanwhile.
    if (!stats.ok()) co_return stats.status();
    if (stats->has_writes) report.written.push_back({table->id, stats->has_flushed_writes});
  }
  co_return report;
}

base::Task<absl::StatusOr<Report>> LocalReports::Tables() {
  const ring::ClusterState::Ptr state = node_.cluster();
  std::map<data::TableId, TableSummary> summaries;
  const auto add = [&summaries](const TableSummary& part) {
    const auto [summary, is_first] = summaries.emplace(part.id, part);
    if (!is_first) summary->second.Merge(part);
  };
  for (const auto& table : state->schema().tables()) {
    const auto owner = data::BaseTableOf(state->schema(), table->id);
    if (!IsUserTable(owner.get())) continue;
    const auto stats = co_await parts_.engine.Stats(table->id);
    if (absl::IsNotFound(stats.status())) continue;  // It was dropped meanwhile.
    if (!stats.ok()) co_return stats.status();
    add({.id = owner->id,
         .disk_bytes = stats->sstable_bytes + stats->dropped_bytes,
         .memtable_bytes = stats->memtable_bytes,
         .sstables = stats->sstables,
         .pending_compactions = stats->pending_compactions,
         .partition_bytes_max = stats->partition_bytes.max(),
         .tombstones = stats->tombstones,
         .rows = owner->id == table->id ? stats->rows : 0});
  }
  for (const repair::TableStatus& status : co_await parts_.repair.Status()) {
    const auto table = state->schema().FindTable(status.keyspace, status.table);
    if (table == nullptr || !status.replicated) continue;
    const auto owner = data::BaseTableOf(state->schema(), table->id);
    if (!IsUserTable(owner.get())) continue;
    TableSummary summary{.id = owner->id, .overdue = status.overdue};
    // Entries are purged without a horizon.
    if (owner == table)
      summary.horizon_seconds =
          status.horizon_seconds == repair::kNever ? 0 : status.horizon_seconds;
    add(summary);
  }
  Report report;
  for (const auto& [id, summary] : summaries) report.tables.push_back(summary);
  co_return report;
}

base::Task<absl::StatusOr<Report>> LocalReports::LargePartitions(base::Deadline deadline) {
  const ring::ClusterState::Ptr state = node_.cluster();
  Report report;
  for (const auto& table : state->schema().tables()) {
    if (!IsUserTable(data::BaseTableOf(state->schema(), table->id).get())) continue;
    const auto sizes = co_await parts_.engine.upkeep().LargePartitions(table->id, deadline);
    if (absl::IsNotFound(sizes.status())) continue;  // It was dropped meanwhile.
    if (!sizes.ok()) co_return sizes.status();
    Report of_table;
    for (const auto& [key, bytes] : *sizes)
      of_table.large.push_back({{table->id, key.token,
                                 key.key.size() <= cql::PartitionName::kKeyBytesMax ? key.key : ""},
                                bytes,
                                deps_.transport.self().ToString()});
    report.Merge(std::move(of_table));
  }
  co_return report;
}

base::Task<absl::StatusOr<Report>> LocalReports::Make(View view, base::Deadline deadline) {
  Report report;
  if (view == View::kNodes) co_return report;
  if (view == View::kTableStatus) co_return co_await Tables();
  if (view == View::kTableWrites) co_return co_await WrittenTables();
  if (view == View::kLargePartitions) co_return co_await LargePartitions(deadline);
  if (view == View::kJobs) co_return Report{.jobs = JobsOf(deps_)};
  if (view == View::kEvents) co_return Report{.events = history_.contents().events};
  if (view == View::kFailures) co_return Report{.failures = RecentFailures()};
  if (shards_.empty()) co_return absl::FailedPreconditionError("statement_statistics is false");
  if (view == View::kMetricsHistory) co_return Report{.history = history_.contents().last_hour};
  if (view == View::kLongHistory) co_return Report{.history = history_.contents().last_days};
  for (int i = 0; i < std::ssize(shards_); ++i)
    report.Merge(co_await base::RunOn(deps_.executor.shard(i), OfShard(i, view)));
  co_return report;
}

}  // namespace tholos::node::monitor
