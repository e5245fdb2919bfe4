#include "node/monitor/report.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

namespace tholos::node::monitor {
namespace {

template <typename Record, typename Key>
void MergeByKey(std::vector<Record> more, Key key, std::vector<Record>* all) {
  if (more.empty()) return;
  more.insert(more.begin(), std::move_iterator(all->begin()), std::move_iterator(all->end()));
  all->clear();
  std::ranges::stable_sort(more, std::less(), key);
  for (Record& record : more) {
    if (!all->empty() && std::invoke(key, all->back()) == std::invoke(key, record)) {
      all->back().Merge(record);
    } else {
      all->push_back(std::move(record));
    }
  }
}

// Returns the records that were cut.
template <typename Record, typename Weight>
std::vector<Record> KeepHeaviest(size_t count, Weight weight, std::vector<Record>* all) {
  std::vector<Record> cut;
  if (all->size() > count) std::ranges::stable_sort(*all, std::greater(), weight);
  for (; all->size() > count; all->pop_back()) cut.push_back(std::move(all->back()));
  return cut;
}

void AppendMissing(const std::vector<std::string>& from, std::vector<std::string>* to) {
  for (const std::string& text : from)
    if (std::ranges::count(*to, text) == 0) to->push_back(text);
}

}  // namespace

void Finding::Merge(const Finding& other) {
  if (other.severity > severity) {
    severity = other.severity;
    evidence = other.evidence;
    advice = other.advice;
    keyspace = other.keyspace;
    table = other.table;
  }
  AppendMissing(other.commands, &commands);
  AppendMissing(other.nodes, &nodes);
}

void LargePartition::Merge(const LargePartition& other) {
  if (other.bytes > bytes) *this = other;
}

void HistorySample::Merge(const HistorySample& other) {
  requests.Merge(other.requests);
  load_bytes += other.load_bytes;
  nodes += other.nodes;
}

void HistoryEvent::Merge(const HistoryEvent& other) { AppendMissing(other.nodes, &nodes); }

void Failures::Merge(const Failures& other) {
  total += other.total;
  last_minute += other.last_minute;
  if (other.last_micros <= last_micros) return;
  last_micros = other.last_micros;
  last_error = other.last_error;
}

void TableSummary::Merge(const TableSummary& other) {
  disk_bytes += other.disk_bytes;
  memtable_bytes += other.memtable_bytes;
  sstables += other.sstables;
  pending_compactions += other.pending_compactions;
  partition_bytes_max = std::max(partition_bytes_max, other.partition_bytes_max);
  tombstones += other.tombstones;
  rows += other.rows;
  horizon_seconds = std::min(horizon_seconds, other.horizon_seconds);
  overdue |= other.overdue;
}

ReportWithRoles ReportWithRoles::Pack(Report report) {
  ReportWithRoles packed{std::move(report)};
  for (const cql::StatementStats& stats : packed.report.statements)
    packed.of_statements.push_back(stats.roles);
  for (const cql::SlowStatement& slow : packed.report.slow) packed.of_slow.push_back(slow.role);
  return packed;
}

Report ReportWithRoles::Unpack() && {
  for (size_t i = 0; i < std::min(of_statements.size(), report.statements.size()); ++i)
    report.statements[i].roles = std::move(of_statements[i]);
  for (size_t i = 0; i < std::min(of_slow.size(), report.slow.size()); ++i)
    report.slow[i].role = std::move(of_slow[i]);
  return std::move(report);
}

ReportWithRows ReportWithRows::Pack(Report report) {
  ReportWithRows packed{std::move(report)};
  for (const TableSummary& table : packed.report.tables) packed.of_tables.push_back(table.rows);
  return packed;
}

Report ReportWithRows::Unpack() && {
  for (size_t i = 0; i < std::min(of_tables.size(), report.tables.size()); ++i)
    report.tables[i].rows = of_tables[i];
  return std::move(report);
}

void Report::Merge(Report other) {
  std::ranges::copy(other.responders, std::back_inserter(responders));
  MergeByKey(std::move(other.statements), &cql::StatementStats::name, &statements);
  auto cut = KeepHeaviest(1000, &cql::StatementStats::total_nanos, &statements);
  for (cql::StatementStats& stats : cut)
    stats.name = cql::StatementStats::Others(stats.is_read).name;
  MergeByKey(std::move(cut), &cql::StatementStats::name, &statements);
  std::ranges::move(other.jobs, std::back_inserter(jobs));
  std::ranges::move(other.slow, std::back_inserter(slow));
  KeepHeaviest(500, &cql::SlowStatement::began_micros, &slow);
  MergeByKey(std::move(other.hot), &cql::HotPartition::name, &hot);
  KeepHeaviest(
      500, [](const auto& p) { return cql::SumOfCounts(p.reads) + cql::SumOfCounts(p.writes); },
      &hot);
  MergeByKey(std::move(other.large), &LargePartition::name, &large);
  KeepHeaviest(500, &LargePartition::bytes, &large);
  MergeByKey(std::move(other.history), &HistorySample::end_seconds, &history);
  MergeByKey(std::move(other.tables), &TableSummary::id, &tables);
  MergeByKey(std::move(other.written), &WrittenTable::id, &written);
  MergeByKey(
      std::move(other.findings),
      [](const Finding& f) { return std::tie(f.check, f.subject, f.partition); }, &findings);
  MergeByKey(
      std::move(other.events),
      [](const HistoryEvent& e) { return std::tie(e.seconds, e.kind, e.description); }, &events);
  KeepHeaviest(5000, &HistoryEvent::seconds, &events);
  MergeByKey(
      std::move(other.failures),
      [](const Failures& f) { return std::tie(f.kind, f.keyspace, f.table, f.datacenter); },
      &failures);
  KeepHeaviest(2000, &Failures::last_micros, &failures);
}

}  // namespace tholos::node::monitor
