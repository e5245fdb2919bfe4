#include "node/monitor/table_metrics.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "data/schema/stored_tables.h"

namespace tholos::node::monitor {
namespace {

struct TableFigures {
  base::Metrics::Labels labels;
  uint64_t reads = 0;
  uint64_t writes = 0;
  uint64_t disk_bytes = 0;
  uint64_t sstables = 0;
  uint64_t pending_compactions = 0;
  uint64_t tombstones = 0;
};

struct TableMetric {
  base::Metrics::Kind kind;
  const char* name;
  const char* help;
  uint64_t TableFigures::* figure;
};
constexpr TableMetric kTableMetrics[] = {
    {base::Metrics::Kind::kCounter, "tholos_table_reads_total",
     "Reads of the table on this replica.", &TableFigures::reads},
    {base::Metrics::Kind::kCounter, "tholos_table_writes_total",
     "Writes to the table on this replica.", &TableFigures::writes},
    {base::Metrics::Kind::kGauge, "tholos_table_disk_bytes", "Size of the table's SSTables.",
     &TableFigures::disk_bytes},
    {base::Metrics::Kind::kGauge, "tholos_table_sstables", "SSTables of the table.",
     &TableFigures::sstables},
    {base::Metrics::Kind::kGauge, "tholos_table_pending_compactions",
     "Compactions that are due for the table.", &TableFigures::pending_compactions},
    {base::Metrics::Kind::kGauge, "tholos_table_tombstones", "Tombstones in the table's SSTables.",
     &TableFigures::tombstones}};

void KeepBusiestAndLargest(std::vector<TableFigures>* tables) {
  if (tables->size() <= 2 * kTablesOfARankingMax) return;
  std::ranges::stable_sort(*tables, std::greater(),
                           [](const auto& each) { return each.reads + each.writes; });
  std::ranges::stable_sort(tables->begin() + kTablesOfARankingMax, tables->end(), std::greater(),
                           &TableFigures::disk_bytes);
  tables->resize(2 * kTablesOfARankingMax);
}

}  // namespace

base::Task<absl::Status> PublishTableMetrics(const LocalReports* local) {
  const ring::ClusterState::Ptr state = local->node().cluster();
  std::vector<TableFigures> tables;
  for (const auto& stored : state->schema().tables()) {
    const auto table = data::ShownTableOf(state->schema(), stored->id);
    if (!IsUserTable(table.get())) continue;
    const auto stats = co_await local->parts().engine.Stats(stored->id);
    if (absl::IsNotFound(stats.status())) continue;  // It was dropped meanwhile.
    if (!stats.ok()) co_return stats.status();
    tables.push_back({{{"keyspace", table->keyspace}, {"table", table->name}},
                      stats->reads.count(),
                      stats->writes.count(),
                      stats->sstable_bytes + stats->dropped_bytes,
                      stats->sstables,
                      stats->pending_compactions,
                      stats->tombstones});
  }
  KeepBusiestAndLargest(&tables);
  for (const TableMetric& metric : kTableMetrics) {
    std::vector<std::pair<base::Metrics::Labels, uint64_t>> values;
    values.reserve(tables.size());
    for (const TableFigures& table : tables)
      values.emplace_back(table.labels, table.*metric.figure);
    local->deps().metrics.ReplaceSeries(metric.kind, metric.name, metric.help, values);
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::node::monitor
