#include "node/system_views.h"

#include <map>
#include <string>
#include <utility>

#include "base/checksum.h"
#include "base/metric_sums.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "cql/system/row_collector.h"
#include "data/schema/stored_tables.h"

namespace tholos::node {
namespace {

using ViewRow = cql::RowCollector::Fields;

std::string BigintCell(uint64_t value) { return data::EncodeBigint(static_cast<int64_t>(value)); }
std::string IntCell(uint64_t value) { return data::EncodeInt(static_cast<int32_t>(value)); }
std::string RatioCell(uint64_t part, uint64_t whole) {
  return data::EncodeDouble(whole == 0 ? 0
                                       : static_cast<double>(part) / static_cast<double>(whole));
}

ViewRow SizeRow(uint64_t bytes) {
  return {{"mebibytes", BigintCell((bytes + (1 << 20) - 1) >> 20)}};
}

ViewRow LatencyRow(const storage::RequestTimes& times) {
  return {{"count", BigintCell(times.count())},
          {"max_ms", RatioCell(times.micros().max(), 1000)},
          {"p50th_ms", RatioCell(times.micros().Percentile(0.5), 1000)},
          {"p99th_ms", RatioCell(times.micros().Percentile(0.99), 1000)}};
}

// The result is empty for a view that has no row per table.
ViewRow RowOfTable(const std::string& view, const storage::TableStats& stats) {
  if (view == "disk_usage") return SizeRow(stats.sstable_bytes + stats.dropped_bytes);
  if (view == "max_partition_size") return SizeRow(stats.partition_bytes.max());
  if (view == "max_sstable_size") return SizeRow(stats.sstable_bytes_max);
  if (view == "local_read_latency") return LatencyRow(stats.reads);
  if (view == "local_write_latency") return LatencyRow(stats.writes);
  return {};
}

void AddOfTable(const data::TableSchema* table, ViewRow row, cql::RowCollector* out) {
  if (table == nullptr || coordinator::IsHiddenTable(table->name)) return;
  row["keyspace_name"] = table->keyspace;
  row["table_name"] = table->name;
  out->Add(row);
}

base::Task<absl::Status> ForEachTable(
    SystemViewDeps deps,
    std::function<void(const data::TableSchema&, const storage::TableStats&)> visit) {
  const ring::ClusterState::Ptr state = deps.cluster.Get();
  for (const auto& table : state->schema().tables()) {
    const auto stats = co_await deps.engine.Stats(table->id);
    if (absl::IsNotFound(stats.status())) continue;  // It was dropped meanwhile.
    if (!stats.ok()) co_return stats.status();
    visit(*data::ShownTableOf(state->schema(), table->id), *stats);
  }
  co_return absl::OkStatus();
}

ViewRow TaskRow(const char* kind, const std::string& id, uint64_t done, uint64_t total) {
  return {{"task_id", std::string(cql::MakeTimeUuid(0, base::Checksum64(id)).AsBytes())},
          {"kind", kind},
          {"completion_ratio", RatioCell(done, total)},
          {"progress", BigintCell(done)},
          {"total", BigintCell(total)},
          {"unit", "bytes"}};
}

base::Task<void> AddTaskRows(SystemViewDeps deps, cql::RowCollector* out) {
  const storage::EngineActivity activity = co_await deps.engine.Activity();
  const data::Schema::Ptr schema = deps.cluster.Get()->schema_ptr();
  for (const storage::RunningCompaction& task : activity.compactions)
    AddOfTable(data::ShownTableOf(*schema, task.table).get(),
               TaskRow("compaction", task.id, task.read_bytes, task.input_bytes), out);
  for (const storage::IndexBuild& task : activity.index_builds)
    AddOfTable(schema->FindTable(task.table).get(),
               TaskRow("secondary index build", task.index, task.done_bytes, task.total_bytes),
               out);
}

base::Task<absl::Status> AddPoolRows(SystemViewDeps deps, cql::RowCollector* out) {
  storage::TableStats all;
  THOLOS_CO_RETURN_IF_ERROR(
      co_await ForEachTable(deps, [&all](const auto&, const auto& stats) { all.Merge(stats); }));
  const storage::EngineActivity activity = co_await deps.engine.Activity();
  const base::MetricSums sums(deps.metrics.RenderText());
  const auto add = [&](const char* name, uint64_t active, uint64_t pending, const char* completed) {
    out->Add({{"name", name},
              {"active_tasks", IntCell(active)},
              {"pending_tasks", IntCell(pending)},
              {"completed_tasks", BigintCell(sums.Of(completed))}});
  };
  add("MutationStage", activity.writes, activity.waiting_writes, "tholos_storage_writes_total");
  add("ReadStage", activity.reads, 0, "tholos_storage_reads_total");
  add("CompactionExecutor", activity.compactions.size(), all.pending_compactions,
      "tholos_compactions_total");
  add("MemtableFlushWriter", all.pending_flushes, 0, "tholos_flushes_total");
  add("Native-Transport-Requests", sums.Of("tholos_native_running_requests"),
      sums.Of("tholos_native_waiting_connections"), "tholos_native_requests_total");
  co_return absl::OkStatus();
}

void AddCacheRows(const base::MetricSums& sums, cql::RowCollector* out) {
  for (const auto& [name, metric] : std::map<std::string, std::string>{
           {"chunks", "tholos_block_cache"}, {"rows", "tholos_row_cache"}}) {
    const uint64_t hits = sums.Of(metric + "_hits_total");
    const uint64_t requests = hits + sums.Of(metric + "_misses_total");
    out->Add({{"name", name},
              {"hit_count", BigintCell(hits)},
              {"hit_ratio", RatioCell(hits, requests)},
              {"request_count", BigintCell(requests)},
              {"size_bytes", BigintCell(sums.Of(metric + "_bytes"))}});
  }
}

base::Task<absl::Status> AddSnapshotRows(SystemViewDeps deps, cql::RowCollector* out) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto live, co_await deps.engine.ListSnapshots());
  THOLOS_CO_ASSIGN_OR_RETURN(const auto all, co_await deps.snapshots->List());
  std::map<std::pair<data::TableId, std::string>, ViewRow> sizes;
  for (const auto& [table, snapshot] : live)
    sizes[{table, snapshot.name}] = {{"size_on_disk", BigintCell(snapshot.bytes)},
                                     {"true_size", BigintCell(snapshot.own_bytes)}};
  for (const backup::LocalSnapshot& snapshot : all) {
    const auto table = deps.cluster.Get()->schema().FindTable(snapshot.keyspace, snapshot.table);
    ViewRow row = {{"name", snapshot.name},
                   {"keyspace_name", snapshot.keyspace},
                   {"table_name", snapshot.table},
                   {"ephemeral",
                    data::EncodeBoolean(snapshot.name.starts_with(backup::kBackupSnapshotPrefix))}};
    if (table != nullptr && !snapshot.dropped) row.merge(sizes[{table->id, snapshot.name}]);
    if (snapshot.note.created_micros != 0)
      row["created_at"] = data::EncodeBigint(snapshot.note.created_micros / 1000);
    if (const int64_t expiry = deps.snapshots->ExpiryOf(snapshot.note); expiry != 0)
      row["expires_at"] = data::EncodeBigint(expiry / 1000);
    out->Add(row);
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> AddNodeViewRows(SystemViewDeps deps, cql::RowCollector* out) {
  const std::string& view = out->table().name;
  if (view == "thread_pools") co_return co_await AddPoolRows(deps, out);
  if (view == "snapshots" && deps.snapshots != nullptr)
    co_return co_await AddSnapshotRows(deps, out);
  if (view == "sstable_tasks") co_await AddTaskRows(deps, out);
  if (view == "caches") AddCacheRows(base::MetricSums(deps.metrics.RenderText()), out);
  if (RowOfTable(view, {}).empty()) co_return absl::OkStatus();
  co_return co_await ForEachTable(deps, [&](const auto& table, const auto& stats) {
    AddOfTable(&table, RowOfTable(view, stats), out);
  });
}

}  // namespace

cql::NodeViewSource MakeSystemViews(SystemViewDeps deps) {
  return [deps](cql::RowCollector* out) {
    return base::RunOn(deps.executor.shard(0), AddNodeViewRows(deps, out));
  };
}

}  // namespace tholos::node
