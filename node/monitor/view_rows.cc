#include "node/monitor/view_rows.h"

#include "backup/schedule.h"
#include "cluster/metadata_log.h"
#include "cluster/ring_mover.h"
#include "cluster/ring_plan.h"
#include "cql/system/row_collector.h"
#include "cql/text.h"
#include "data/schema/stored_tables.h"
#include "data/schema/tombstone_gc.h"
#include "node/monitor/local_reports.h"
#include "ring/features.h"

namespace tholos::node::monitor {
namespace {

using Cells = cql::RowCollector::Fields;

std::string CountCell(uint64_t value) { return data::EncodeBigint(static_cast<int64_t>(value)); }
std::string QuotientCell(uint64_t value, double divisor) {
  return data::EncodeDouble(static_cast<double>(value) / divisor);
}
std::string MillisCell(uint64_t nanos) { return QuotientCell((nanos + 500) / 1000, 1000); }

std::string CountsCell(const std::vector<uint64_t>& counts) {
  std::vector<std::string> cells(counts.size());
  std::ranges::transform(counts, cells.begin(), CountCell);
  return cql::RowCollector::TextList(cells);
}

Cells CellsOf(const cql::StatementStats& stats) {
  const uint64_t calls = stats.latencies.count();
  const auto percentile = [&stats](double part) {
    return MillisCell(std::min(stats.max_nanos, 1000 * stats.latencies.PercentileMicros(part)));
  };
  return {{"keyspace_name", stats.name.keyspace},
          {"table_name", stats.name.table},
          {"query", stats.name.query},
          {"roles", cql::RowCollector::TextList(stats.roles)},
          {"calls", CountCell(calls)},
          {"errors", CountCell(stats.errors)},
          {"total_ms", MillisCell(stats.total_nanos)},
          {"mean_ms", MillisCell(stats.total_nanos / std::max<uint64_t>(calls, 1))},
          {"p50th_ms", percentile(0.5)},
          {"p99th_ms", percentile(0.99)},
          {"max_ms", MillisCell(stats.max_nanos)},
          {"rows_returned", CountCell(stats.rows_returned)},
          {"rows_read", CountCell(stats.rows_read)},
          {"tombstones_read", CountCell(stats.tombstones)},
          {"scans", CountCell(stats.scans)}};
}

Cells CellsOf(const cql::SlowStatement& slow) {
  Cells row = {{"keyspace_name", slow.name.keyspace},
               {"table_name", slow.name.table},
               {"query", slow.name.query},
               {"timestamp", CountCell(slow.began_micros / 1000)},
               {"node", slow.node},
               {"id", CountCell(slow.id)},
               {"duration_ms", MillisCell(slow.nanos)},
               {"rows_read", CountCell(slow.rows_read)},
               {"tombstones_read", CountCell(slow.tombstones)}};
  if (!slow.role.empty()) row["role"] = slow.role;
  if (!slow.error.empty()) row["error"] = slow.error;
  return row;
}

Cells CellsOf(const HistorySample& sample, const std::string& cluster_name, double seconds) {
  const auto& [reads, writes, errors] = sample.requests;
  Cells row = {{"cluster_name", cluster_name},
               {"timestamp", CountCell(sample.end_seconds * 1000)},
               {"nodes", CountCell(sample.nodes)},
               {"load_bytes", CountCell(sample.load_bytes)},
               {"reads_per_second", QuotientCell(reads.count(), seconds)},
               {"writes_per_second", QuotientCell(writes.count(), seconds)},
               {"errors_per_second", QuotientCell(errors, seconds)}};
  const auto add = [&row](std::string_view column, const cql::Latencies& latencies, double part) {
    if (latencies.count() > 0) row[column] = QuotientCell(latencies.PercentileMicros(part), 1000);
  };
  add("read_p50th_ms", reads, 0.5);
  add("read_p99th_ms", reads, 0.99);
  add("write_p50th_ms", writes, 0.5);
  add("write_p99th_ms", writes, 0.99);
  return row;
}

Cells CellsOf(const TableSummary& table, const backup::Schedule& backups) {
  const bool replicated = table.horizon_seconds != INT64_MAX;
  Cells row = {{"disk_bytes", CountCell(table.disk_bytes)},
               {"memtable_bytes", CountCell(table.memtable_bytes)},
               {"sstables", CountCell(table.sstables)},
               {"pending_compactions", CountCell(table.pending_compactions)},
               {"max_partition_bytes", CountCell(table.partition_bytes_max)},
               {"tombstones", CountCell(table.tombstones)},
               {"replicated", data::EncodeBoolean(replicated)},
               {"repair_overdue", data::EncodeBoolean(table.overdue)}};
  if (replicated && table.horizon_seconds > 0)
    row["repair_horizon"] = CountCell(static_cast<uint64_t>(table.horizon_seconds) * 1000);
  if (!backups.last_id.empty()) row["last_cluster_backup"] = CountCell(backups.last_micros / 1000);
  return row;
}

// There is none unless all nodes have counted.
std::optional<uint64_t> RowsEstimate(const Report& report, const TableSummary& summary,
                                     const ring::ClusterState& state) {
  const auto table = state.schema().FindTable(summary.id);
  if (table == nullptr || report.responders.size() < state.nodes().size() ||
      !feature::kViewDetails.IsOnAt(state.transition().format_level))
    return std::nullopt;
  const uint64_t replicas = state.ReplicationFactor(table->keyspace).value_or(1);
  return summary.rows / std::max<uint64_t>(1, std::min<uint64_t>(replicas, state.nodes().size()));
}

// These cells decide which roles see the row.
void AddTableCells(const std::string& keyspace, const std::string& table, Cells* row) {
  if (!keyspace.empty())
    row->insert(
        {{"keyspace_name", keyspace == kAnyKeyspace ? "" : keyspace}, {"table_name", table}});
}

Cells CellsOf(const HistoryEvent& event, const std::string& cluster_name) {
  Cells row = {{"cluster_name", cluster_name},
               {"timestamp", CountCell(event.seconds * 1000)},
               {"kind", event.kind},
               {"description", event.description},
               {"nodes", cql::RowCollector::TextList(event.nodes)}};
  AddTableCells(event.keyspace, "", &row);
  return row;
}

Cells CellsOf(const Failures& failures) {
  return {{"kind", failures.kind},
          {"datacenter", failures.datacenter},
          {"keyspace_name", failures.keyspace},
          {"table_name", failures.table},
          {"last_at", CountCell(failures.last_micros / 1000)},
          {"last_error", failures.last_error},
          {"last_minute", CountCell(failures.last_minute)},
          {"total", CountCell(failures.total)}};
}

Cells CellsOf(const JobReport& job) {
  Cells row = {{"name", job.name},
               {"node", job.node},
               {"state", job.state},
               {"steps", CountCell(job.steps)},
               {"failures", CountCell(job.failures)},
               {"total_ms", MillisCell(job.nanos)}};
  if (job.last_success_seconds != 0)
    row["last_success_at"] = CountCell(1000 * job.last_success_seconds);
  if (job.failures > 0)
    row.insert({{"last_error_at", CountCell(1000 * job.last_error_seconds)},
                {"last_error", job.last_error}});
  return row;
}

Cells CellsOf(Finding finding) {
  constexpr const char* kSeverities[] = {"notice", "warning", "critical"};
  std::ranges::sort(finding.nodes);
  Cells row = {{"check_name", finding.check},
               {"subject", cql::Abbreviate(finding.subject, 1000)},
               {"partition_key", finding.partition},
               {"severity", kSeverities[std::min(finding.severity, Finding::kCritical)]},
               {"evidence", finding.evidence},
               {"advice", finding.advice},
               {"commands", cql::RowCollector::TextList(finding.commands)},
               {"nodes", cql::RowCollector::TextList(finding.nodes)}};
  AddTableCells(finding.keyspace, finding.table, &row);
  return row;
}

Cells CellsOf(const PeerView& peer, const ring::ClusterState& state) {
  const ring::NodeInfo& node = peer.info;
  std::vector<std::string> tokens(node.tokens.size());
  std::ranges::transform(node.tokens, tokens.begin(),
                         [](data::Token token) { return base::StrCat(token); });
  Cells row = {{"host_id", node.id.ToString()},
               {"address", node.internode.ToString()},
               {"client_address", node.client.ToString()},
               {"sickness", peer.health.Describe()},
               {"withdrawn", data::EncodeBoolean(peer.health.withdrawn)},
               {"datacenter", node.datacenter},
               {"rack", node.rack},
               {"state", std::string(ring::NodeStatusName(node.status))},
               {"up", data::EncodeBoolean(peer.alive)},
               {"responded", data::EncodeBoolean(false)},
               {"restoring", data::EncodeBoolean(peer.restoring)},
               {"release", peer.release},
               {"load_bytes", CountCell(peer.load_bytes)},
               {"tokens", cql::RowCollector::TextList(tokens)}};
  for (const data::KeyspaceSchema* keyspace : state.schema().keyspaces()) {
    if (cql::auth::IsKeyspaceOfNodes(keyspace->name) || row.contains("owns")) continue;
    if (const auto owns = state.Ownership(keyspace->name, node.id); owns.ok())
      row.insert({{"owns", data::EncodeDouble(*owns)}, {"owns_keyspace", keyspace->name}});
  }
  return row;
}

std::vector<Cells> RowsOfNodes(const Report& report, ClusterMember& node,
                               cluster::RingMover& ring) {
  const cluster::Metadata::Ptr metadata = node.metadata().metadata();
  const std::vector<cluster::RingMover::Part> parts = ring.Parts();
  std::vector<Cells> rows;
  for (const PeerView& peer : node.Peers()) {
    Cells& row = rows.emplace_back(CellsOf(peer, *node.cluster()));
    if (const auto host = std::ranges::find(report.responders, peer.info.id, &Responder::id);
        host != report.responders.end()) {
      row["responded"] = data::EncodeBoolean(true);
      row["uptime_seconds"] = CountCell(host->uptime_seconds);
      row["disk_bytes"] = CountCell(host->disk_bytes);
      row["disk_free_bytes"] = CountCell(host->disk_free_bytes);
    }
    const auto part = std::ranges::find(parts, peer.info.id, &cluster::RingMover::Part::node);
    if (part == parts.end()) continue;
    row["ring_change"] =
        metadata->ring_change ? metadata->ring_change->what : cluster::DescribeTurns(*metadata);
    const uint64_t expected = std::max(part->progress.bytes, part->progress.bytes_expected);
    row["streamed_bytes"] = CountCell(part->done ? expected : part->progress.bytes);
    row["expected_bytes"] = CountCell(expected);
    if (!part->done && !part->progress.waits_for.empty())
      row["waits_for"] = part->progress.waits_for;
  }
  return rows;
}

}  // namespace

cql::ClusterViewRows RowsOfReport(View view, const Report& report, ClusterMember& node,
                                  cluster::RingMover& ring, int64_t now_seconds) {
  if (view == View::kNodes) return {.rows = RowsOfNodes(report, node, ring)};
  const ring::ClusterState::Ptr state = node.cluster();
  std::vector<Cells> rows;
  const auto add_of_table = [&](const base::Uuid& id, const cql::PartitionName* partition,
                                Cells row) {
    const auto table = data::ShownTableOf(state->schema(), id);
    if (!IsUserTable(table.get())) return;
    row.insert({{"keyspace_name", table->keyspace}, {"table_name", table->name}});
    if (partition != nullptr) row["partition_key"] = ShownKey(*table, *partition);
    rows.push_back(std::move(row));
  };
  for (const auto& stats : report.statements) rows.push_back(CellsOf(stats));
  for (const auto& slow : report.slow) rows.push_back(CellsOf(slow));
  for (const auto& finding : report.findings) rows.push_back(CellsOf(finding));
  for (const auto& [name, reads, writes] : report.hot)
    add_of_table(name.table, &name,
                 {{"reads", CountCell(cql::SumOfCounts(reads))},
                  {"writes", CountCell(cql::SumOfCounts(writes))},
                  {"reads_by_second", CountsCell(reads)},
                  {"writes_by_second", CountsCell(writes)}});
  for (const auto& [name, bytes, address] : report.large)
    add_of_table(name.table, &name, {{"size_bytes", CountCell(bytes)}, {"node", address}});
  const backup::Schedule backups = backup::Schedule::Of(*node.metadata().metadata());
  for (const auto& table : report.tables) {
    Cells row = CellsOf(table, backups);
    if (const auto count = RowsEstimate(report, table, *state))
      row["rows_estimate"] = CountCell(*count);
    add_of_table(table.id, nullptr, std::move(row));
  }
  for (const auto& [id, flushed] : report.written) {
    if (const auto table = node.cluster()->schema().FindTable(id); table != nullptr)
      add_of_table(
          id, nullptr,
          {{"flushed", data::EncodeBoolean(flushed)},
           {"unpurged_seconds", data::EncodeBigint(data::UnpurgedSeconds(*table, now_seconds))}});
  }
  for (const auto& failures : report.failures) rows.push_back(CellsOf(failures));
  for (const auto& job : report.jobs) rows.push_back(CellsOf(job));
  const bool is_hour = view == View::kMetricsHistory;
  const int64_t since =
      now_seconds - (is_hour ? HistorySample::kKeptSeconds : HistorySample::kLongKeptSeconds);
  for (const auto& event : report.events)
    if (event.seconds >= since) rows.push_back(CellsOf(event, node.cluster_name()));
  // Some nodes may not have taken the sample of the present second yet.
  for (const auto& sample : report.history)
    if (sample.end_seconds < now_seconds && sample.end_seconds >= since)
      rows.push_back(CellsOf(sample, node.cluster_name(),
                             is_hour ? HistorySample::kSeconds : HistorySample::kLongSeconds));
  return {.rows = std::move(rows)};
}

}  // namespace tholos::node::monitor
