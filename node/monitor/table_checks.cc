// The doctor's checks of a node's tables and of the requests for them.

#include "backup/text.h"
#include "data/schema/indexes.h"
#include "data/schema/stored_tables.h"
#include "data/schema/tombstone_gc.h"
#include "data/schema/views.h"
#include "data/types/quote_name.h"
#include "node/monitor/doctor.h"
#include "node/monitor/future_writes.h"
#include "node/node_options.h"
#include "repair/service.h"
#include "replica/decisions.h"
#include "storage/upkeep.h"

namespace tholos::node::monitor {
namespace {

constexpr uint64_t kHugePartitionBytes = 100 << 20;
constexpr uint64_t kHotRequestsPerSecond = 1000;
constexpr uint64_t kManyTombstones = 100'000;
constexpr uint64_t kRepeatedScans = 10;
constexpr absl::Duration kTimestampSearch = absl::Seconds(1);  // for all tables

std::string NameInCql(const data::TableSchema& table) {
  return data::QuoteName(table.keyspace) + "." + data::QuoteName(table.name);
}

// Findings are by keyspace, because one cause usually affects all its tables.
void CheckRepairOf(Examination& exam, const repair::TableStatus& status) {
  const std::string name = status.keyspace + "." + status.table;
  const std::string why = status.problem.empty() ? "" : ": " + status.problem;
  std::vector<std::string> commands;
  if (exam.parts.repair.paused()) commands.emplace_back("tholos repair resume");
  commands.push_back("tholos repair " + ShellWord(status.keyspace));
  if (status.rows_lost)
    exam.Add({Finding::kCritical,
              "rows_lost",
              name,
              status.problem,
              "Restore the table from a backup (docs/runbooks/corrupt-sstable.md).",
              {Destructive(exam.Tool("repair scrub " + ShellWord(name) + " --discard"),
                           "GIVES UP the unreadable rows"),
               Destructive("tholos backup restore " + ShellWord(name) + " --merge",
                           "MAY BRING BACK deleted rows")},
              status.keyspace,
              status.table});
  if (!status.gaps.empty()) {
    exam.Add(
        {Finding::kWarning, "node_restoring", "",
         "it has lost data, and serves no reads of those ranges until repair has restored them" +
             why,
         "Repair needs the other replicas to be up.", commands});
  } else if (status.overdue) {
    exam.Add(
        {Finding::kWarning, "repair_overdue", status.keyspace,
         base::StrCat(name,
                      status.last_pass_seconds == repair::kNever
                          ? " was never repaired"
                          : " was last repaired at " +
                                backup::ShowTime(status.last_pass_seconds * 1'000'000),
                      why),
         "Replicas may differ, and tombstones are not purged. Repair needs all replicas to be up.",
         commands, status.keyspace});
  }
}

std::string ShortenGrace(const data::TableSchema& table) {
  return Destructive(
      CqlCommand("ALTER TABLE " + NameInCql(table) + " WITH tombstone_gc = {'mode': 'repair'}"),
      "CUTS the grace period, also of hints, to an hour: wait that long");
}

void CheckTombstonesOf(Examination& exam, const data::TableSchema& table,
                       const storage::TableStats& stats) {
  const bool are_droppable =
      stats.droppable_tombstones >= std::max(kManyTombstones, stats.cells / 2);
  // An INSERT writes a tombstone for each null and each collection, which is harmless beside more live cells.
  if (!are_droppable &&
      stats.tombstones < std::max({kManyTombstones, stats.rows / 2, stats.cells * 2 / 3}))
    return;
  Finding finding{Finding::kWarning, "tombstones", "",
                  base::StrCat("the SSTables on ", exam.self.host, " have ",
                               std::max(stats.tombstones, stats.droppable_tombstones),
                               " tombstones and expired values in ", stats.rows, " rows; ",
                               stats.droppable_tombstones, " are old enough to be purged"),
                  "Reads have to skip them. Compaction purges them once they are repaired and "
                  "their grace period is over (docs/reference/repair.md)."};
  if (!are_droppable && data::GraceSeconds(table) > 3600)
    finding.commands.push_back(ShortenGrace(table));
  finding.commands.push_back("tholos repair " + ShellWord(table.QualifiedName()));
  finding.commands.push_back(exam.Tool("compact " + ShellWord(table.QualifiedName())));
  exam.Add(table, std::move(finding));
}

void CheckSizeOf(Examination& exam, const LargePartition& partition) {
  const auto table = data::ShownTableOf(exam.state->schema(), partition.name.table);
  if (table == nullptr || partition.bytes < kHugePartitionBytes) return;
  Finding finding{Finding::kWarning, "large_partition", "",
                  "a partition has about " + backup::ShowBytes(partition.bytes),
                  "It cannot be spread over nodes. Copy its rows to a table with a bucket, such as "
                  "the day, in the partition key. Only then delete it."};
  finding.partition = ShownKey(*table, partition.name);
  if (table->id != partition.name.table) {
    finding.advice =
        "It cannot be spread over nodes. Create a view with more columns in its partition key, and "
        "then drop this one.";
    finding.commands = {Destructive(CqlCommand("DROP MATERIALIZED VIEW " + NameInCql(*table)),
                                    "FAILS the queries of this view")};
    exam.Add(*table, std::move(finding));
    return;
  }
  if (const std::string key = KeyCondition(*table, partition.name); !key.empty())
    finding.commands.push_back(Destructive(
        CqlCommand("DELETE FROM " + NameInCql(*table) + " WHERE " + key), "DELETES its rows"));
  for (const char* step : {"flush ", "compact "})
    finding.commands.push_back(exam.Tool(step + ShellWord(table->QualifiedName())));
  exam.Add(*table, std::move(finding));
}

void CheckRateOf(Examination& exam, const cql::HotPartition& partition) {
  const auto table = exam.state->schema().FindTable(partition.name.table);
  const coordinator::PartitionRateLimits& limits = exam.local.options().coordinator.partition_rates;
  for (const auto& [kind, counts, limit] :
       {std::tuple("reads", &partition.reads, limits.reads_per_second.get()),
        std::tuple("writes", &partition.writes, limits.writes_per_second.get())}) {
    const uint64_t rate = cql::SumOfCounts(*counts, 10) / 10;
    if (!IsUserTable(table.get()) || limit != 0 || rate < kHotRequestsPerSecond) continue;
    Finding finding{
        .severity = Finding::kNotice,
        .check = "hot_partition",
        .subject = base::StrCat(" (", kind, ")"),
        .evidence = base::StrCat(exam.self.host, " coordinates ", rate, " ", kind,
                                 " a second of one partition"),
        .advice = "One shard of each replica serves them all. Spread them over more keys.",
        .partition = ShownKey(*table, partition.name)};
    if (std::ranges::any_of(exam.findings, [](const Finding& f) {
          return f.check == "slow_requests" ||
                 (f.check == "failing_requests" && !f.subject.starts_with("unavailable"));
        })) {
      finding.severity = Finding::kWarning;
      finding.advice +=
          " Requests are slow or fail on that node, and a limit protects the other keys.";
      finding.commands = {
          Destructive(exam.Tool(base::StrCat("settings set partition_", kind,
                                             "_per_second=", kHotRequestsPerSecond)),
                      "REFUSES the excess")};
    }
    exam.Add(*table, std::move(finding));
  }
}

std::vector<std::string> IndexCommands(const data::TableSchema& table,
                                       const data::ColumnSchema* column) {
  if (column == nullptr || column->type.id() == data::TypeId::kDuration ||
      table.columns.back().type.id() == data::TypeId::kCounter)
    return {};
  const std::string target = "(" + data::QuoteName(column->name) + ")";
  const bool is_frozen = column->type.is_collection() && !column->type.multi_cell();
  return {CqlCommand("CREATE INDEX ON " + NameInCql(table) + " " +
                     (is_frozen ? "(FULL" + target + ")" : target))};
}

void CheckScansOf(Examination& exam, const cql::StatementStats& stats) {
  const auto table = exam.state->schema().FindTable(stats.name.keyspace, stats.name.table);
  if (table == nullptr || stats.scans < kRepeatedScans ||
      stats.last_scan_micros / 1'000'000 < exam.now_seconds - 3600 ||
      std::ranges::count(data::IndexesOf(*table), stats.scanned_for, &data::IndexSchema::column) >
          0)
    return;
  // The last call may have had an unusual value.
  const bool index_helps =
      !stats.scanned_for.empty() && 100 * stats.rows_returned <= stats.rows_read;
  exam.Add(
      *table,
      {Finding::kWarning, "scanning_statement",
       stats.scanned_for.empty() ? "" : " (" + data::QuoteName(stats.scanned_for) + ")",
       base::StrCat(stats.name.query, " scanned the table ", stats.scans, " times, and read ",
                    stats.rows_read, " rows to return ", stats.rows_returned),
       !index_helps
           ? "Restrict the partition key. An index helps only with a filter that few rows match."
           : "At most 1 % of the rows matched, so an index helps. It adds work to each write.",
       IndexCommands(*table, index_helps ? table->Find(stats.scanned_for) : nullptr)});
}

void CheckTombstoneReadsOf(Examination& exam, const cql::StatementStats& stats) {
  const auto table = exam.state->schema().FindTable(stats.name.keyspace, stats.name.table);
  if (table == nullptr || stats.tombstone_calls < kRepeatedScans ||
      stats.last_tombstone_call_micros / 1'000'000 < exam.now_seconds - 240)
    return;
  Finding finding{
      Finding::kWarning, "tombstone_reads", "",
      base::StrCat(stats.name.query, " skipped ", stats.tombstones, " tombstones to read ",
                   stats.rows_read, " rows"),
      "Begin the read after the deleted rows, or delete them as one range. Compaction purges "
      "tombstones once they are repaired and their grace period is over "
      "(docs/reference/repair.md)."};
  if (data::GraceSeconds(*table) > 3600) finding.commands = {ShortenGrace(*table)};
  exam.Add(*table, std::move(finding));
}

void CheckAutoCompactionOf(Examination& exam, const data::TableSchema& table,
                           const storage::TableStats& stats) {
  if (stats.compacts_by_itself) return;
  exam.Add({Finding::kNotice,
            "switched_off",
            "automatic compaction in " + table.keyspace,
            base::StrCat(table.QualifiedName(), " has ", stats.sstables, " SSTables on ",
                         exam.self.host),
            "Reads slow down as SSTables pile up. Switch it on, also in the table's compaction "
            "option if it is off there.",
            {exam.Tool("nodetool enableautocompaction " + ShellWord(table.keyspace))},
            table.keyspace});
}

base::Task<void> CheckTimestampsOf(Examination* exam, const data::TableSchema& table,
                                   base::Deadline until) {
  const auto future =
      co_await FindFutureWrites(exam->node, exam->parts.engine, exam->local.options(),
                                exam->local.deps().clock, table, until);
  if (!future.ok() && !absl::IsNotFound(future.status()))
    exam->NotChecked("timestamps", future.status());
  if (!future.ok() || !future->found()) co_return;
  Finding finding{
      Finding::kWarning, "future_timestamps", "", exam->self.host + " has " + future->Describe(),
      "Plain writes and deletes of these rows have no effect. Statements with IF do. A deletion "
      "hides plain writes until a "
      "purge after its grace period. A purge also names rows that this check had no time to find."};
  for (const FutureWrites::Row& row : future->rows) {
    if (!row.is_condition || row.is_deletion) continue;
    const bool whole = row.static_columns.empty();
    finding.commands.push_back(Destructive(
        CqlCommand(base::StrCat("DELETE ", row.static_columns, whole ? "" : " ", "FROM ",
                                NameInCql(table), " WHERE ", row.key, " IF EXISTS")),
        whole ? "DELETES the row" : "DELETES those values"));
  }
  finding.commands.push_back("tholos purge " + ShellWord(table.QualifiedName()));
  exam->Add(table, std::move(finding));
}

void CheckViewBuilds(Examination& exam) {
  for (const auto& [id, view] : exam.state->schema().views()) {
    if (!view->build.problem.empty())
      exam.Add(*view->shown, {Finding::kWarning,
                              "view_build_waits",
                              "",
                              "the view refuses reads, and its build waits: " + view->build.problem,
                              "The build goes on by itself once the cause is gone.",
                              {"tholos tasks"}});
  }
}

void CheckPaxosVotes(Examination& exam) {
  const replica::RepairState& repair = exam.parts.repair.state();
  if (!repair.awaits_peers()) return;
  for (const auto& table : exam.state->schema().tables()) {
    if (table->name != replica::kDecisionsTable) continue;
    for (const ring::RangeReplicas& range :
         exam.state->Ranges(table->keyspace).value_or(std::vector<ring::RangeReplicas>())) {
      if (std::ranges::count(range.replicas, exam.node.id()) == 0 ||
          repair.CheckMayVote(*exam.state, exam.node.id(), table->id, range.range.end).ok())
        continue;
      exam.Add({Finding::kCritical,
                "disk_unconfirmed",
                "",
                "it refuses lightweight transactions, because only nodes that are down can tell "
                "whether it was rolled back",
                "Start those nodes, or confirm the disks of all that are up.",
                {Destructive("tholos repair confirm-disks",
                             "ONLY if no disk was put back to an earlier copy")}});
      return;
    }
  }
}

base::Task<Report> ReportToCheck(Examination* exam, View view, const char* what) {
  absl::StatusOr<Report> report = co_await exam->local.Make(view, exam->deadline);
  if (!report.ok()) exam->NotChecked(what, report.status());
  co_return std::move(report).value_or(Report());
}

}  // namespace

base::Task<void> CheckTables(Examination* exam) {
  for (const repair::TableStatus& status : co_await exam->parts.repair.Status())
    CheckRepairOf(*exam, status);
  for (const data::TableId& id : co_await exam->parts.engine.upkeep().SuspectTables()) {
    const auto table = data::ShownTableOf(exam->state->schema(), id);
    if (table == nullptr) continue;
    exam->Add(
        *table,
        {Finding::kWarning,
         "unreadable_sstable",
         "",
         "a file on " + exam->self.host + " could not be read",
         "The node heals damage by itself. Check its disk (docs/runbooks/corrupt-sstable.md).",
         {exam->Tool("repair scrub " + ShellWord(table->QualifiedName()))}});
  }
  CheckPaxosVotes(*exam);
  CheckViewBuilds(*exam);
  if (exam->node.restoring())
    exam->Add({Finding::kWarning,
               "node_restoring",
               "",
               "it has lost data, which repair is restoring",
               "Repair needs the other replicas to be up.",
               {"tholos repair status"}});
  const base::Deadline search_until = exam->local.deps().clock.Now() + kTimestampSearch;
  for (const auto& table : exam->state->schema().tables()) {
    const auto shown = data::ShownTableOf(exam->state->schema(), table->id);
    if (!IsUserTable(shown.get())) continue;
    const auto stats = co_await exam->parts.engine.Stats(table->id);
    if (stats.ok()) {
      // The tombstones of a view have no grace period, and reads have them purged.
      if (shown == table) CheckTombstonesOf(*exam, *table, *stats);
      if (shown == table) co_await CheckTimestampsOf(exam, *table, search_until);
      CheckAutoCompactionOf(*exam, *shown, *stats);
    }
    if (!stats.ok() && !absl::IsNotFound(stats.status()))
      exam->NotChecked("tombstones", stats.status());
  }
  const Report sizes = co_await ReportToCheck(exam, View::kLargePartitions, "partition sizes");
  for (const LargePartition& partition : sizes.large) CheckSizeOf(*exam, partition);
  if (!exam->local.options().statement_statistics) {
    exam->Add({Finding::kNotice, "not_checked", "hot partitions and scans",
               "statement_statistics is false", "Switch the statistics on.",
               exam->Configure({"statement_statistics: true"})});
    co_return;
  }
  const Report rates = co_await ReportToCheck(exam, View::kHotPartitions, "hot partitions");
  for (const cql::HotPartition& partition : rates.hot) CheckRateOf(*exam, partition);
  const Report calls = co_await ReportToCheck(exam, View::kStatements, "statements");
  for (const cql::StatementStats& stats : calls.statements) {
    CheckScansOf(*exam, stats);
    CheckTombstoneReadsOf(*exam, stats);
  }
}

}  // namespace tholos::node::monitor
