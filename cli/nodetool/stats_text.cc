#include "cli/nodetool/stats_text.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <vector>

#include <map>
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "cli/nodetool/arguments.h"
#include "cli/nodetool/text.h"

namespace tholos::cli::nodetool {
namespace {

// A figure under both of its names: "SSTable count: 3" and "sstable_count": 3.
struct Figure {
  std::string label;
  std::string key;
  std::string text;
  std::string json = {};  // if it is not `text`
};
using Figures = std::vector<Figure>;

std::string MillisText(std::optional<double> micros, int digits) {
  return micros.has_value() ? absl::StrFormat("%.*f", digits, *micros / 1000) : "NaN";
}

std::optional<double> MeanMicros(const pb::RequestStats& stats) {
  if (!stats.has_mean_micros()) return std::nullopt;
  return stats.mean_micros();
}

double Ratio(uint64_t part, uint64_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}

// NaN is no JSON.
std::string Quoted(const std::string& text) { return absl::StrCat("\"", text, "\""); }

// The sizes that there are of single partitions are bounds of buckets: the mean lies between them.
uint64_t MeanPartitionBytes(const pb::TableStats& table) {
  if (table.partitions() == 0) return 0;
  const uint64_t mean = table.raw_data_bytes() / table.partitions();
  if (table.partition_bytes().count() == 0) return mean;
  return std::clamp(mean, table.partition_bytes().min(), table.partition_bytes().max());
}

Figures FiguresOf(const pb::TableStats& table, bool human_readable) {
  const auto size = [human_readable](uint64_t bytes) {
    return human_readable ? FileSize(bytes) : absl::StrCat(bytes);
  };
  const auto count = [](uint64_t n) { return absl::StrCat(n); };
  const uint64_t memory = table.memtable_bytes() + table.filter_bytes() + table.index_bytes();
  const std::string read_latency = MillisText(MeanMicros(table.reads()), 3);
  const std::string write_latency = MillisText(MeanMicros(table.writes()), 3);
  const auto sized = [&](const char* label, const char* key, uint64_t bytes) {
    return Figure{label, key, size(bytes), Quoted(size(bytes))};
  };
  const std::string compression = absl::StrFormat(
      "%.5f",
      table.raw_data_bytes() == 0 ? -1 : Ratio(table.sstable_bytes(), table.raw_data_bytes()));
  const std::string droppable = absl::StrFormat(
      "%.5f",
      Ratio(table.droppable_tombstones(), std::max(table.cells(), table.droppable_tombstones())));
  const std::string read_share =
      absl::StrFormat("%.5f", Ratio(table.reads().count(), table.writes().count()));
  return {
      {"SSTable count", "sstable_count", count(table.sstables())},
      {"Max SSTable size", "max_sstable_size", FileSize(table.sstable_bytes_max()),
       count(table.sstable_bytes_max())},
      sized("Space used (live)", "space_used_live", table.sstable_bytes()),
      sized("Space used (total)", "space_used_total",
            table.sstable_bytes() + table.dropped_bytes()),
      sized("Space used by snapshots (total)", "space_used_by_snapshots_total",
            table.snapshot_bytes()),
      sized("Off heap memory used (total)", "off_heap_memory_used_total", memory),
      {"SSTable Compression Ratio", "sstable_compression_ratio", compression},
      {"Number of partitions (estimate)", "number_of_partitions_estimate",
       count(table.partitions())},
      sized("Memtable data size", "memtable_data_size", table.memtable_bytes()),
      sized("Memtable off heap memory used", "memtable_off_heap_memory_used",
            table.memtable_bytes()),
      {"Memtable switch count", "memtable_switch_count", count(table.flushes())},
      {"Local read count", "local_read_count", count(table.reads().count())},
      {"Local read latency", "local_read_latency_ms", read_latency + " ms", Quoted(read_latency)},
      {"Local write count", "local_write_count", count(table.writes().count())},
      {"Local write latency", "local_write_latency_ms", write_latency + " ms",
       Quoted(write_latency)},
      {"Local read/write ratio", "local_read_write_ratio", read_share, Quoted(read_share)},
      {"Pending flushes", "pending_flushes", count(table.pending_flushes())},
      sized("Bloom filter space used", "bloom_filter_space_used", table.filter_bytes()),
      sized("Bloom filter off heap memory used", "bloom_filter_off_heap_memory_used",
            table.filter_bytes()),
      sized("Index summary off heap memory used", "index_summary_off_heap_memory_used",
            table.index_bytes()),
      {"Compacted partition minimum bytes", "compacted_partition_minimum_bytes",
       count(table.partition_bytes().min())},
      {"Compacted partition maximum bytes", "compacted_partition_maximum_bytes",
       count(table.partition_bytes().max())},
      {"Compacted partition mean bytes", "compacted_partition_mean_bytes",
       count(MeanPartitionBytes(table))},
      {"Droppable tombstone ratio", "droppable_tombstone_ratio", droppable, Quoted(droppable)},
  };
}

std::pair<double, std::string> SortKeyOf(const pb::TableStats& table, const std::string& key) {
  const std::string name = table.keyspace() + "." + table.table();
  if (key == "full_name" || key == "table_name")
    return {0, key == "full_name" ? name : table.table()};
  const std::string count = key == "reads"    ? "local_read_count"
                            : key == "writes" ? "local_write_count"
                                              : key;
  std::string known = "full_name, table_name, reads, writes";
  for (const Figure& figure : FiguresOf(table, false)) {
    absl::StrAppend(&known, ", ", figure.key);
    if (figure.key != count && figure.key != "local_" + key + "_ms") continue;
    double value = 0;
    const bool is_number = absl::SimpleAtod(
        absl::StrReplaceAll(figure.json.empty() ? figure.text : figure.json, {{"\"", ""}}), &value);
    return {is_number && !std::isnan(value) ? -value : 0, name};
  }
  throw UsageError("argument for sort must be one of: " + known);
}

// These figures are summed over all tables of a keyspace.
struct KeyspaceSums {
  uint64_t reads = 0, writes = 0, pending_flushes = 0;
  double read_micros = 0, write_micros = 0;  // of all, were they as those that were timed

  void Add(const pb::TableStats& table) {
    reads += table.reads().count();
    writes += table.writes().count();
    read_micros += table.reads().mean_micros() * static_cast<double>(table.reads().count());
    write_micros += table.writes().mean_micros() * static_cast<double>(table.writes().count());
    pending_flushes += table.pending_flushes();
  }
  static std::optional<double> Mean(double micros, uint64_t requests) {
    if (requests == 0) return std::nullopt;
    return micros / static_cast<double>(requests);
  }
  Figures All() const {
    const std::string read = MillisText(Mean(read_micros, reads), 5);
    const std::string write = MillisText(Mean(write_micros, writes), 5);
    const auto number = [](const std::string& text) { return text == "NaN" ? "null" : text; };
    return {{"Read Count", "read_count", absl::StrCat(reads)},
            {"Read Latency", "read_latency_ms", read + " ms", number(read)},
            {"Write Count", "write_count", absl::StrCat(writes)},
            {"Write Latency", "write_latency_ms", write + " ms", number(write)},
            {"Pending Flushes", "pending_flushes", absl::StrCat(pending_flushes)}};
  }
};

struct KeyspaceView {
  KeyspaceSums sums;
  std::vector<const pb::TableStats*> tables;
};

// Names are letters, digits and underscores; those of tables in quotes may be anything but a quote.
std::string Key(Format format, const std::string& name) {
  return format == Format::kJson ? absl::StrCat(Quoted(name), " : ") : absl::StrCat(name, ": ");
}

// JSON and YAML of the same tree: names with figures or further names.
class TreeWriter {
 public:
  explicit TreeWriter(Format format) : format_(format) {
    if (format_ == Format::kJson) text_ = "{";
  }
  void Begin(const std::string& name) {
    Line();
    text_ += format_ == Format::kJson ? Key(format_, name) + "{" : name + ":";
    ++depth_;
    first_ = true;
  }
  void End() {
    --depth_;
    if (format_ == Format::kJson)
      absl::StrAppend(&text_, "\n", std::string(2 * (depth_ + 1), ' '), "}");
    first_ = false;
  }
  void Add(const Figure& figure) {
    Line();
    text_ += Key(format_, figure.key) + (figure.json.empty() ? figure.text : figure.json);
  }
  std::string Finish() { return text_ + (format_ == Format::kJson ? "\n}\n" : "\n"); }

 private:
  void Line() {
    if (format_ == Format::kJson) {
      absl::StrAppend(&text_, first_ ? "\n" : ",\n", std::string(2 * (depth_ + 1), ' '));
    } else {
      absl::StrAppend(&text_, text_.empty() ? "" : "\n", std::string(2 * depth_, ' '));
    }
    first_ = false;
  }

  const Format format_;
  std::string text_;
  size_t depth_ = 0;
  bool first_ = true;
};

struct Pool {
  const char* name;
  uint64_t active = 0, pending = 0, completed = 0, blocked_ever = 0;
};

uint64_t PendingCompactions(const pb::GetTableStatsResponse& tables) {
  uint64_t pending = 0;
  for (const pb::TableStats& table : tables.tables()) pending += table.pending_compactions();
  return pending;
}

}  // namespace

std::string TableStatsText(const pb::GetTableStatsResponse& stats, const TableStatsView& view) {
  std::vector<std::pair<std::string, KeyspaceView>> keyspaces;
  for (const pb::TableStats& table : stats.tables()) {
    if (keyspaces.empty() || keyspaces.back().first != table.keyspace())
      keyspaces.emplace_back(table.keyspace(), KeyspaceView());
    keyspaces.back().second.sums.Add(table);
    keyspaces.back().second.tables.push_back(&table);
  }
  const std::string total = absl::StrCat(stats.tables_size());
  if (view.format != Format::kText) {
    TreeWriter tree(view.format);
    tree.Add({"", "total_number_of_tables", total});
    for (const auto& [name, keyspace] : keyspaces) {
      tree.Begin(name);
      for (const Figure& figure : keyspace.sums.All()) tree.Add(figure);
      tree.Begin("tables");
      for (const pb::TableStats* table : keyspace.tables) {
        tree.Begin(table->table());
        for (const Figure& figure : FiguresOf(*table, view.human_readable)) tree.Add(figure);
        tree.End();
      }
      tree.End();
      tree.End();
    }
    return tree.Finish();
  }
  std::string text = absl::StrCat("Total number of tables: ", total, "\n----------------\n");
  for (const auto& [name, keyspace] : keyspaces) {
    absl::StrAppend(&text, "Keyspace: ", name, "\n");
    for (const Figure& figure : keyspace.sums.All())
      absl::StrAppend(&text, "\t", figure.label, ": ", figure.text, "\n");
    for (const pb::TableStats* table : keyspace.tables) {
      absl::StrAppend(&text, "\t\tTable: ", table->table(), "\n");
      for (const Figure& figure : FiguresOf(*table, view.human_readable))
        absl::StrAppend(&text, "\t\t", figure.label, ": ", figure.text, "\n");
      text += "\n";
    }
    text += "----------------\n";
  }
  return text;
}

std::string SortedTableStatsText(const pb::GetTableStatsResponse& stats, const TableStatsView& view,
                                 const std::string& key, size_t top) {
  std::multimap<std::pair<double, std::string>, const pb::TableStats*> sorted;
  for (const pb::TableStats& table : stats.tables()) sorted.emplace(SortKeyOf(table, key), &table);
  while (top > 0 && sorted.size() > top) sorted.erase(std::prev(sorted.end()));
  TreeWriter tree(view.format);
  tree.Add({"", "total_number_of_tables", absl::StrCat(stats.tables_size())});
  std::string text =
      absl::StrCat("Total number of tables: ", stats.tables_size(),
                   top > 0 ? absl::StrCat(" (showing top ", sorted.size(), " by ", key, ")") : "",
                   "\n----------------\n");
  for (const auto& [order, table] : sorted) {
    const std::string name = table->keyspace() + "." + table->table();
    tree.Begin(name);
    absl::StrAppend(&text, "\tTable: ", name, "\n");
    for (const Figure& figure : FiguresOf(*table, view.human_readable)) {
      tree.Add(figure);
      absl::StrAppend(&text, "\t", figure.label, ": ", figure.text, "\n");
    }
    tree.End();
    text += "\n";
  }
  return view.format == Format::kText ? text + "----------------\n" : tree.Finish();
}

std::string TableHistogramsText(const pb::TableStats& table) {
  std::string text =
      absl::StrCat(table.keyspace(), "/", table.table(), " histograms\n",
                   absl::StrFormat("%-10s%18s%18s%18s%18s%18s\n", "Percentile", "Read Latency",
                                   "Write Latency", "SSTables", "Partition Size", "Cell Count"),
                   absl::StrFormat("%-10s%18s%18s%18s%18s%18s\n", "", "(micros)", "(micros)", "",
                                   "(bytes)", ""));
  using Get = uint64_t (pb::Distribution::*)() const;
  const std::pair<const char*, Get> lines[] = {
      {"50%", &pb::Distribution::p50}, {"75%", &pb::Distribution::p75},
      {"95%", &pb::Distribution::p95}, {"98%", &pb::Distribution::p98},
      {"99%", &pb::Distribution::p99}, {"Min", &pb::Distribution::min},
      {"Max", &pb::Distribution::max}};
  const auto value = [](const pb::Distribution& of, Get get) {
    return of.count() == 0 ? "NaN" : absl::StrFormat("%.2f", static_cast<double>((of.*get)()));
  };
  const auto whole = [](const pb::Distribution& of, Get get) {
    return of.count() == 0 ? "NaN" : absl::StrCat((of.*get)());
  };
  for (const auto& [name, get] : lines) {
    absl::StrAppendFormat(&text, "%-10s%18s%18s%18s%18s%18s\n", name,
                          value(table.reads().micros(), get), value(table.writes().micros(), get),
                          value(table.sstables_per_read(), get),
                          whole(table.partition_bytes(), get), whole(table.partition_cells(), get));
  }
  return text + "\n";
}

std::string ThreadPoolsText(const pb::GetTableStatsResponse& tables,
                            const pb::GetActivityResponse& activity, const MetricSums& metrics,
                            Format format) {
  uint64_t flushing = 0;
  for (const pb::TableStats& table : tables.tables()) flushing += table.pending_flushes();
  const Pool pools[] = {
      {"MutationStage", activity.writes(), activity.waiting_writes(),
       metrics.Of("tholos_storage_writes_total"),
       metrics.Of("tholos_storage_delayed_writes_total")},
      {"ReadStage", activity.reads(), 0, metrics.Of("tholos_storage_reads_total"),
       metrics.Of("tholos_coordinator_read_waits_total")},
      {"CompactionExecutor", static_cast<uint64_t>(activity.compactions_size()),
       PendingCompactions(tables), metrics.Of("tholos_compactions_total"), 0},
      {"MemtableFlushWriter", flushing, 0, metrics.Of("tholos_flushes_total"), 0},
      {"Native-Transport-Requests", metrics.Of("tholos_native_running_requests"),
       metrics.Of("tholos_native_waiting_connections"), metrics.Of("tholos_native_requests_total"),
       metrics.Of("tholos_native_waits_total")}};
  const uint64_t expired = metrics.Of("tholos_internode_expired_total");
  if (format != Format::kText) {
    TreeWriter tree(format);
    tree.Begin("ThreadPools");
    for (const Pool& pool : pools) {
      tree.Begin(pool.name);
      tree.Add({"", "ActiveTasks", absl::StrCat(pool.active)});
      tree.Add({"", "PendingTasks", absl::StrCat(pool.pending)});
      tree.Add({"", "CompletedTasks", absl::StrCat(pool.completed)});
      tree.Add({"", "CurrentlyBlockedTasks", "0"});
      tree.Add({"", "TotalBlockedTasks", absl::StrCat(pool.blocked_ever)});
      tree.End();
    }
    tree.End();
    tree.Begin("DroppedMessage");
    tree.Add({"", "ALL", absl::StrCat(expired)});
    tree.End();
    return tree.Finish();
  }
  Rows rows = {{"Pool Name", "Active", "Pending", "Completed", "Blocked", "All time blocked"}};
  for (const Pool& pool : pools) {
    rows.push_back({pool.name, absl::StrCat(pool.active), absl::StrCat(pool.pending),
                    absl::StrCat(pool.completed), "0", absl::StrCat(pool.blocked_ever)});
  }
  return absl::StrCat(Columns(rows, " "),
                      "\nLatencies waiting in queue (micros) per dropped message types\n",
                      Columns({{"Message type", "Dropped", "50%", "95%", "99%", "Max"},
                               {"ALL", absl::StrCat(expired), "N/A", "N/A", "N/A", "N/A"}},
                              " "));
}

std::string CompactionsText(const pb::GetTableStatsResponse& tables,
                            const pb::GetActivityResponse& activity, const MetricSums& metrics,
                            double uptime_seconds, bool human_readable) {
  const uint64_t completed = metrics.Of("tholos_compactions_total");
  const uint64_t read = metrics.Of("tholos_compaction_read_bytes_total");
  const auto size = [human_readable](uint64_t bytes) {
    return human_readable ? FileSize(bytes) : absl::StrCat(bytes);
  };
  Rows rows = {{"concurrent compactors", absl::StrCat(activity.compactions_max())},
               {"pending tasks", absl::StrCat(PendingCompactions(tables))}};
  for (const pb::TableStats& table : tables.tables()) {
    if (table.pending_compactions() == 0) continue;
    rows.push_back({table.keyspace(), table.table(), absl::StrCat(table.pending_compactions())});
  }
  rows.push_back({"compactions completed", absl::StrCat(completed)});
  rows.push_back({"data compacted", size(read)});
  rows.push_back(
      {"compactions aborted", absl::StrCat(metrics.Of("tholos_failed_compactions_total"))});
  rows.push_back({"mean rate", absl::StrFormat("%.2f/hour", static_cast<double>(completed) * 3600 /
                                                                std::max(1.0, uptime_seconds))});
  std::string text = Columns(rows, " ");
  if (activity.compactions().empty() && activity.index_builds().empty()) return text;
  Rows running = {
      {"id", "compaction type", "keyspace", "table", "completed", "total", "unit", "progress"}};
  for (const pb::RunningCompaction& each : activity.compactions()) {
    running.push_back(
        {each.id(), "Compaction", each.keyspace(), each.table(), size(each.read_bytes()),
         size(each.input_bytes()), "bytes",
         absl::StrFormat("%.2f%%", 100 * Ratio(each.read_bytes(), each.input_bytes()))});
  }
  for (const pb::IndexBuild& each : activity.index_builds()) {
    running.push_back(
        {each.index(), "Secondary index build", each.keyspace(), each.table(),
         size(each.done_bytes()), size(each.total_bytes()), "bytes",
         absl::StrFormat("%.2f%%", 100 * Ratio(each.done_bytes(), each.total_bytes()))});
  }
  return absl::StrCat(text, Columns(running, " "),
                      "Active compaction remaining time :        n/a\n");
}

std::string NetworkText(const pb::GetNodeResponse& node, const std::string& streams,
                        const MetricSums& metrics) {
  // Their bytes are known, not their number: none if there are none.
  const std::string waiting = metrics.Of("tholos_internode_queue_bytes") == 0 ? "0" : "n/a";
  return absl::StrCat(
      "Mode: ", node.mode(), "\n", streams, "Read Repair Statistics:\nAttempted: ",
      metrics.Of("tholos_coordinator_digest_mismatches_total"),
      "\nMismatch (Blocking): ", metrics.Of("tholos_coordinator_read_repairs_total"),
      "\nMismatch (Background): 0\n",
      absl::StrFormat("%-25s%10s%10s%15s%10s\n", "Pool Name", "Active", "Pending", "Completed",
                      "Dropped"),
      absl::StrFormat("%-25s%10s%10s%15d%10d\n", "All messages", "n/a", waiting,
                      metrics.Of("tholos_internode_sent_total"),
                      metrics.Of("tholos_internode_queue_full_total")));
}

}  // namespace tholos::cli::nodetool
