// The doctor's checks of what fails or is slow on a node, whatever the cause, and of what was left switched off.
#include "cluster/metadata_log.h"
#include "cql/statistics/normalize.h"
#include "cql/system/cluster_views.h"
#include "node/monitor/doctor.h"
#include "node/node_options.h"
#include "repair/service.h"

namespace tholos::node::monitor {
namespace {

std::string QuotedError(std::string_view text) {
  return text.empty() ? "" : base::StrCat(cql::kErrorInEvidence, text);
}

// The failures cover at least a minute and `requests` at most one, so a share of 1 % in a minute is never missed.
void CheckFailures(Examination& exam, std::vector<Failures> all, uint64_t requests,
                   bool rejections) {
  std::erase_if(all, [rejections](const Failures& f) {
    return f.last_minute == 0 || f.is_rejection != rejections;
  });
  std::map<std::string, uint64_t> by_kind;
  uint64_t failed = 0;
  for (const Failures& failures : all) {
    by_kind[failures.kind] += failures.last_minute;
    failed += failures.last_minute;
  }
  // People mistype statements. A small table that fails must show beside a busy one.
  const bool is_small_share = 200 * failed < requests;
  if (rejections ? is_small_share || failed < 100 : is_small_share && failed < 100) return;
  std::ranges::stable_sort(all, std::greater(), &Failures::last_minute);
  for (const auto& [kind, count] : by_kind) {
    const Failures& most = *std::ranges::find(all, kind, &Failures::kind);
    const bool is_outage = !rejections && count >= std::max<uint64_t>(10, requests / 4);
    exam.Add(
        {is_outage ? Finding::kCritical : Finding::kWarning,
         rejections ? "rejected_requests" : "failing_requests",
         base::StrCat(kind, " in ", most.datacenter),
         base::StrCat(count, " on ", exam.self.ToString(), " in the last minute",
                      most.table.empty() ? ""
                                         : base::StrCat(", ", most.last_minute, " of them for ",
                                                        most.keyspace, ".", most.table),
                      QuotedError(most.last_error)),
         rejections
             ? "Check what has changed in the application, the schema or the roles."
             : "Look for the cause among the other findings (docs/runbooks/requests-fail.md).",
         {CqlCommand("SELECT * FROM system_views.failures")},
         most.keyspace.empty() ? kAnyKeyspace : most.keyspace,
         most.table});
  }
}

// These also fail outside their jobs, or only now and then.
struct BackgroundWork {
  const char* name;
  const char* failures_metric;
  const char* log_prefix;
  std::string_view job = "";
};
constexpr BackgroundWork kBackgroundWork[] = {
    {"flushes", "tholos_failed_flushes_total", "the job storage.flush", "storage.flush"},
    {"compactions", "tholos_failed_compactions_total", "compaction of", "storage.compaction"},
    {"reads of SSTables", "tholos_storage_corrupt_reads_total", nullptr},
    {"writes to the metadata log", "tholos_metadata_log_write_failures_total", "the metadata log"},
    {"writes to the audit log", "tholos_audit_lost_total", nullptr}};

uint64_t Increase(const Examination& exam, const base::MetricSums& metrics, std::string_view name) {
  return metrics.Of(name) - std::min(metrics.Of(name), exam.local.earlier_metrics().Of(name));
}

void CheckBackgroundWork(Examination& exam, const base::MetricSums& metrics) {
  std::deque<LoggedProblems::Line> lines = exam.local.logged().lines();
  const auto add = [&exam](std::string_view subject, std::string evidence) {
    exam.Add({Finding::kWarning,
              "background_errors",
              base::StrCat(subject, " on ", exam.self.ToString()),
              std::move(evidence),
              "Read the node's log, and check its disk.",
              {OnHost(exam.self, "journalctl --no-pager -u tholosd -n 100")},
              kAnyKeyspace});
  };
  std::vector<base::JobStatus> jobs =
      exam.local.deps().metrics.jobs().Read(exam.local.deps().clock);
  for (const BackgroundWork& work : kBackgroundWork) {
    const uint64_t failed = Increase(exam, metrics, work.failures_metric);
    if (failed == 0) continue;
    const auto line = std::ranges::find_if(lines, [&work](const auto& each) {
      return work.log_prefix != nullptr && each.text.starts_with(work.log_prefix);
    });
    add(work.name, base::StrCat(failed, " failed within the last minute",
                                line == lines.end() ? "" : QuotedError(line->text)));
    if (line != lines.end()) lines.erase(line);
    std::erase_if(jobs, [&work](const base::JobStatus& job) { return job.name == work.job; });
  }
  for (const base::JobStatus& job : jobs) {
    if (!job.failing_for.has_value()) continue;
    exam.Add(
        {Finding::kWarning,
         "job_failing",
         base::StrCat(job.name, " on ", exam.self.ToString()),
         base::StrCat("it has failed for ",
                      absl::FormatDuration(absl::Trunc(*job.failing_for, absl::Seconds(1))),
                      QuotedError(cql::Abbreviate(job.last_error, 500))),
         "The node keeps trying. Remove the cause that the error names (docs/reference/jobs.md).",
         {exam.Tool("tasks --jobs")},
         kAnyKeyspace});
  }
  for (const LoggedProblems::Line& line : lines)
    if (line.severity == base::Severity::kError &&
        exam.local.deps().clock.Now() - line.at < absl::Minutes(1))
      add(line.part, "it logged errors within the last minute" + QuotedError(line.text));
  if (const uint64_t failed = metrics.Of("tholos_commitlog_failed"); failed > 0)
    exam.Add(
        {Finding::kCritical,
         "commitlog_failed",
         "",
         base::StrCat(failed, " of its shards refuse writes after a disk error"),
         "Check the disk. The node restarts itself once that works (docs/runbooks/sync-failed.md).",
         {RestartCommand(exam.self)}});
  if (metrics.Of("tholos_repair_needed_ranges") > 0)
    exam.Add({Finding::kNotice,
              "repair_needed",
              exam.node.cluster_name(),
              "some replicas lack writes for which there are no hints",
              "Repair brings them once all replicas are up, unless it is paused or off "
              "(docs/runbooks/missing-writes.md).",
              {"tholos repair status"}});
}

void CheckSpeed(Examination& exam, const base::MetricSums& metrics, uint64_t requests) {
  const uint64_t slow = Increase(exam, metrics, "tholos_coordinator_slow_requests_total");
  if (slow >= std::max<uint64_t>(10, requests / 100))
    exam.Add({slow >= requests / 10 ? Finding::kWarning : Finding::kNotice,
              "slow_requests",
              "",
              base::StrCat(slow, " requests took more than ",
                           absl::FormatDuration(exam.local.options().coordinator.slow_request),
                           " within the last minute"),
              "Find the statements, and check the disks and processors of their replicas.",
              {"tholos statements --by p99th_ms"}});
  if (Increase(exam, metrics, "tholos_storage_write_delay_microseconds_total") > 3'000'000)
    exam.Add({Finding::kNotice,
              "writes_delayed",
              "",
              "it slows writes down, because flushes or compactions are behind",
              "That is normal during a bulk load. Otherwise add nodes or faster disks.",
              {exam.Tool("nodetool compactionstats")}});
}

// A crash loses the node's count of failures, and the requests that it ended got no response.
void CheckRestarts(Examination& exam) {
  const History& history = exam.local.history();
  const auto starts =
      std::ranges::count_if(history.contents().events, [&exam](const HistoryEvent& event) {
        return event.kind == "start" && event.seconds > exam.now_seconds - 3600;
      });
  const bool has_crashed = history.follows_crash() &&
                           exam.local.deps().clock.Now() - history.started_at() < absl::Seconds(70);
  if (!has_crashed && starts <= 3) return;
  exam.Add({has_crashed ? Finding::kWarning : Finding::kNotice,
            "node_restarted",
            "",
            has_crashed ? "it has just started after a crash or a kill"
                        : base::StrCat("it started ", starts, " times in the last hour"),
            "Unless you did that, look for the cause in its log, and in the kernel's for a lack of "
            "memory.",
            {OnHost(exam.self, "journalctl --no-pager -u tholosd -n 100")}});
}

}  // namespace

base::Task<void> CheckSymptoms(Examination* exam) {
  const base::MetricSums metrics = co_await exam->local.ReadMetrics();
  const uint64_t requests = Increase(*exam, metrics, "tholos_cql_statements_total");
  if (!exam->local.options().faults.Has("failures_unreported")) {
    for (const bool rejections : {false, true})
      CheckFailures(*exam, exam->local.RecentFailures(), requests, rejections);
  }
  CheckBackgroundWork(*exam, metrics);
  CheckSpeed(*exam, metrics, requests);
  CheckRestarts(*exam);
}

void CheckSwitches(Examination* exam) {
  const NodeOptions& options = exam->local.options();
  const auto add = [exam](const char* subject, const char* evidence,
                          std::vector<std::string> commands) {
    exam->Add(
        {Finding::kNotice, "switched_off", subject, evidence,
         "Switch it on when the maintenance is over, also in the settings file if it is off there.",
         std::move(commands)});
  };
  const cluster::StoredSettings& stored = exam->node.metadata().metadata()->settings;
  const auto switch_on = [exam, &stored](const std::string& name) {
    const bool is_stored = stored.contains(name) && stored.at(name).value == "false";
    return exam->Tool(base::StrCat("settings set ", name, "=true", is_stored ? " --cluster" : ""));
  };
  if (!options.coordinator.hints.stores)
    add("hinted handoff", "only repair brings a node the writes that it has missed",
        {switch_on("hinted_handoff")});
  if (!options.coordinator.hints.delivers)
    add("delivery of hints", "hints pile up until they expire", {switch_on("hints_delivery")});
  if (exam->host.native_port_closed)
    add("native protocol port", "drivers cannot connect", {exam->Tool("nodetool enablebinary")});
  if (exam->parts.repair.paused())
    add("repair", "it is paused, so tombstones are not purged", {"tholos repair resume"});
  if (options.repair.interval == absl::InfiniteDuration())
    add("scheduled repair", "repair_interval is 0", exam->Configure({"repair_interval: 24h"}));
  if (const double share = exam->parts.trace_probability; share > 0)
    exam->Add({Finding::kNotice,
               "tracing",
               "",
               base::StrCat("it traces ", 100 * share, " % of all requests"),
               "Tracing slows all requests down.",
               {exam->Tool("nodetool settraceprobability 0")}});
  for (const auto& [name, value] : options.changed_settings())
    exam->Add(
        {Finding::kNotice,
         "runtime_setting",
         base::StrCat(name, ": ", value),
         "it holds only until the node restarts",
         "Store it with --cluster, put it into the settings file, or reset it.",
         {Destructive(exam->Tool("settings reset " + name), "ONLY if it is no longer needed")}});
}

}  // namespace tholos::node::monitor
