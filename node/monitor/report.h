// What a shard, a node or the whole cluster reports for a view. Nodes send it as a record of backup/codec.h.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "cql/statistics/records.h"

namespace tholos::node::monitor {

// The number is the request. A changed layout needs new numbers.
enum class View : uint8_t {
  kStatements = 1,
  kSlowQueries,
  kHotPartitions,
  kLargePartitions,
  kMetricsHistory,
  kNodes,
  kTableStatus,
  kFindings,
  // The responses to these are an ExtendedReport.
  kLongHistory,
  kEvents,
  kFailures,
  kJobs,        // The response is a ReportWithJobs.
  kTableWrites  // The response is a ReportWithWrites.
};

// As the keyspace of a record: a role needs SELECT on all keyspaces to see it.
inline constexpr char kAnyKeyspace[] = "*";

struct Finding {
  static constexpr uint8_t kNotice = 0;
  static constexpr uint8_t kWarning = 1;
  static constexpr uint8_t kCritical = 2;

  uint8_t severity = kWarning;
  std::string check;
  std::string subject;
  std::string evidence;
  std::string advice;
  std::vector<std::string> commands;  // for a shell
  std::string keyspace;               // If set, a role needs SELECT to see the finding.
  std::string table;
  std::string partition;           // Only this, `commands` and a quoted error may have users' data.
  std::vector<std::string> nodes;  // that report it

  void Merge(const Finding& other);
  static auto Fields(auto& m) {
    return std::tie(m.severity, m.check, m.subject, m.evidence, m.advice, m.commands, m.keyspace,
                    m.table, m.partition, m.nodes);
  }
};

struct LargePartition {
  cql::PartitionName name;
  uint64_t bytes = 0;
  std::string node;  // with the largest replica
  void Merge(const LargePartition& other);
  static auto Fields(auto& m) { return std::tie(m.name, m.bytes, m.node); }
};

// The requests that ended in the kSeconds, or kLongSeconds, before a wall time.
struct HistorySample {
  static constexpr int64_t kSeconds = 5;
  static constexpr int64_t kKeptSeconds = 3600;
  static constexpr int64_t kLongSeconds = 300;
  static constexpr int64_t kLongKeptSeconds = 48 * kKeptSeconds;
  int64_t end_seconds = 0;  // a multiple of kSeconds
  cql::RequestTotals requests;
  uint64_t load_bytes = 0;
  uint64_t nodes = 1;
  void Merge(const HistorySample& other);
  static auto Fields(auto& m) { return std::tie(m.end_seconds, m.requests, m.load_bytes, m.nodes); }
};

struct HistoryEvent {
  int64_t seconds = 0;
  std::string kind;  // start, stop, crash, ring, health, schema or settings
  std::string description;
  std::string keyspace;            // If set, a role needs SELECT to see the event.
  std::vector<std::string> nodes;  // that recorded it
  void Merge(const HistoryEvent& other);
  static auto Fields(auto& m) {
    return std::tie(m.seconds, m.kind, m.description, m.keyspace, m.nodes);
  }
};

// The error responses of one kind for one table.
struct Failures {
  std::string kind;
  std::string keyspace;  // empty: unknown, or several
  std::string table;
  std::string datacenter;     // of the coordinator
  bool is_rejection = false;  // The request was at fault.
  uint64_t total = 0;
  uint64_t last_minute = 0;
  int64_t last_micros = 0;
  std::string last_error;
  void Merge(const Failures& other);
  static auto Fields(auto& m) {
    return std::tie(m.kind, m.keyspace, m.table, m.datacenter, m.is_rejection, m.total,
                    m.last_minute, m.last_micros, m.last_error);
  }
};

// base::JobStatus, of one node.
struct JobReport {
  std::string name;
  std::string node;
  std::string state;  // running, waiting, failing or ended
  uint64_t steps = 0;
  uint64_t failures = 0;
  uint64_t nanos = 0;
  int64_t last_success_seconds = 0;
  int64_t last_error_seconds = 0;
  std::string last_error;
  static auto Fields(auto& m) {
    return std::tie(m.name, m.node, m.state, m.steps, m.failures, m.nanos, m.last_success_seconds,
                    m.last_error_seconds, m.last_error);
  }
};

struct TableSummary {
  base::Uuid id;
  uint64_t disk_bytes = 0;
  uint64_t memtable_bytes = 0;
  uint64_t sstables = 0;
  uint64_t pending_compactions = 0;
  uint64_t partition_bytes_max = 0;
  uint64_t tombstones = 0;
  int64_t horizon_seconds =
      INT64_MAX;  // 0: never repaired; INT64_MAX: no other node has the ranges
  bool overdue = false;
  uint64_t rows = 0;  // in SSTables; only a ReportWithRows has it
  void Merge(const TableSummary& other);
  static auto Fields(auto& m) {
    return std::tie(m.id, m.disk_bytes, m.memtable_bytes, m.sstables, m.pending_compactions,
                    m.partition_bytes_max, m.tombstones, m.horizon_seconds, m.overdue);
  }
};

struct WrittenTable {
  base::Uuid id;
  bool flushed = false;
  void Merge(const WrittenTable& other) { flushed |= other.flushed; }
  static auto Fields(auto& m) { return std::tie(m.id, m.flushed); }
};

struct Responder {
  base::Uuid id;
  uint64_t uptime_seconds = 0;
  uint64_t disk_bytes = 0;
  uint64_t disk_free_bytes = 0;
  static auto Fields(auto& m) {
    return std::tie(m.id, m.uptime_seconds, m.disk_bytes, m.disk_free_bytes);
  }
};

// Only `responders` and the member for the requested view are filled in.
struct Report {
  std::vector<Responder> responders;
  std::vector<cql::StatementStats> statements;
  std::vector<cql::SlowStatement> slow;
  std::vector<cql::HotPartition> hot;
  std::vector<LargePartition> large;
  std::vector<HistorySample> history;
  std::vector<TableSummary> tables;
  std::vector<Finding> findings;
  std::vector<HistoryEvent> events;
  std::vector<Failures> failures;
  std::vector<JobReport> jobs;
  std::vector<WrittenTable> written;

  // Combines the records with equal keys, and cuts each ranking to its bound.
  void Merge(Report other);
  static auto Fields(auto& m) {
    return std::tie(m.responders, m.statements, m.slow, m.hot, m.large, m.history, m.tables,
                    m.findings);
  }
};

struct ExtendedReport {
  Report report;
  static auto Fields(auto& m) { return std::tie(m.report, m.report.events, m.report.failures); }
};

struct ReportWithJobs {
  Report report;
  static auto Fields(auto& m) { return std::tie(m.report, m.report.jobs); }
};

struct ReportWithWrites {
  Report report;
  static auto Fields(auto& m) { return std::tie(m.report, m.report.written); }
};

// The response to kStatements and kSlowQueries if the request has kRequestBit.
struct ReportWithRoles {
  static constexpr uint64_t kRequestBit = 64;
  static ReportWithRoles Pack(Report report);
  Report Unpack() &&;

  Report report;
  std::vector<std::vector<std::string>> of_statements;
  std::vector<std::string> of_slow;
  static auto Fields(auto& m) { return std::tie(m.report, m.of_statements, m.of_slow); }
};

// The response to kTableStatus if the request has ReportWithRoles::kRequestBit.
struct ReportWithRows {
  static ReportWithRows Pack(Report report);
  Report Unpack() &&;

  Report report;
  std::vector<uint64_t> of_tables;
  static auto Fields(auto& m) { return std::tie(m.report, m.of_tables); }
};

}  // namespace tholos::node::monitor
