#include "node/monitor/monitor.h"

#include <map>

#include "backup/codec.h"
#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "node/monitor/doctor.h"
#include "node/monitor/ring_checks.h"
#include "node/monitor/view_rows.h"
#include "node/node_options.h"
#include "ring/features.h"
#include "rpc/verbs/report.h"
#include "rpc/verbs/statements.h"

namespace tholos::node::monitor {
namespace {

// In the order of View.
constexpr std::string_view kViewNames[] = {
    "statements", "slow_queries", "hot_partitions", "large_partitions",    "metrics_history",
    "nodes",      "table_status", "findings",       "metrics_history_48h", "events",
    "failures",   "jobs",         "table_writes"};
constexpr size_t kNodesAskedAtOnce = 16;
constexpr size_t kMissingNodesNamed = 10;

template <typename Response>
absl::StatusOr<Report> ReportIn(std::string_view body) {
  THOLOS_ASSIGN_OR_RETURN(auto response, backup::DecodeRecord<Response>(body, "its report"));
  return std::move(response.report);
}

absl::StatusOr<Report> DecodeReport(View view, std::string_view body, bool has_details) {
  if (has_details && view == View::kTableStatus) {
    THOLOS_ASSIGN_OR_RETURN(auto counted, backup::DecodeRecord<ReportWithRows>(body, "its report"));
    return std::move(counted).Unpack();
  }
  if (has_details) {
    THOLOS_ASSIGN_OR_RETURN(auto named, backup::DecodeRecord<ReportWithRoles>(body, "its report"));
    return std::move(named).Unpack();
  }
  if (view <= View::kFindings) return backup::DecodeRecord<Report>(body, "its report");
  if (view == View::kJobs) return ReportIn<ReportWithJobs>(body);
  if (view == View::kTableWrites) return ReportIn<ReportWithWrites>(body);
  return ReportIn<ExtendedReport>(body);
}

// A command without --host would go to whichever cluster the operator's shell defaults to.
void AddressCommands(const Examination& exam, std::vector<Finding>* findings) {
  for (Finding& finding : *findings) {
    for (std::string& command : finding.commands) {
      const std::string_view comment = command.starts_with("# ") ? "# " : "";
      const std::string_view line = std::string_view(command).substr(comment.size());
      if (line.starts_with("tholos ") && !line.starts_with("tholos --host ") &&
          !line.starts_with("tholos certificates "))
        command = base::StrCat(comment, exam.Tool(line.substr(line.find(' ') + 1)));
    }
  }
}

}  // namespace

struct Monitor::Survey {
  View view;
  base::Deadline deadline;
  std::vector<ring::NodeInfo> waiting;
  Report report;
  std::map<base::Endpoint, absl::Status> missing;
};

Monitor::Monitor(ClusterMember& node, const NodeOptions& options, const NodeDeps& deps, Parts parts)
    : local_(node, options, deps, std::move(parts)),
      control_(node, deps, options.faults, local_.parts().roles) {
  deps.transport.Handle(rpc::kReportVerb, std::bind_front(&Monitor::Respond, this));
}

base::Task<void> Monitor::Start() {
  // An embedded node has neither, and no operator.
  if (local_.options().statement_statistics || local_.options().host_facts) {
    co_await local_.history().Start();
    records_ = true;
    local_.Start(jobs_);
  }
  co_await control_.Start();
  started_ = true;
}

base::Task<void> Monitor::Stop() {
  co_await jobs_.Stop();
  if (records_) co_await local_.history().Stop();
  co_await control_.Stop();
}

cql::StatementCanceller Monitor::canceller() {
  return [this](cql::CancelFilter filter, base::Deadline deadline) {
    return base::RunOn(local_.deps().executor.shard(0), Cancel(std::move(filter), deadline));
  };
}

base::Task<absl::StatusOr<cql::CancelOutcome>> Monitor::Cancel(cql::CancelFilter filter,
                                                               base::Deadline deadline) {
  const base::Gate::Holder holder = jobs_.scope().Enter();
  if (!holder || !started_) co_return absl::UnavailableError("the node is starting or stopping");
  co_return co_await control_.Cancel(std::move(filter), deadline);
}

cql::ClusterViewSource Monitor::views() {
  return [this](std::string name, base::Deadline deadline) {
    return base::RunOn(local_.deps().executor.shard(0), Read(std::move(name), deadline));
  };
}

base::Task<absl::StatusOr<Report>> Monitor::OwnReport(View view, base::Deadline deadline) {
  if (!started_) co_return absl::UnavailableError("it is starting");
  HostFacts host;
  if (view == View::kNodes || view == View::kFindings) host = co_await local_.Host();
  Report report;
  if (view == View::kFindings) {
    // A slow check must leave time to send the other findings.
    const base::MonotonicTime now = local_.deps().clock.Now();
    Examination exam{local_, host, now + (deadline - now) / 2};
    co_await CheckSymptoms(&exam);
    CheckSwitches(&exam);
    co_await CheckNode(&exam);
    co_await CheckTables(&exam);
    co_await CheckNextStart(&exam);
    ReportMasterKey(&exam);
    report.Merge({.findings = std::move(exam.findings)});
  } else {
    THOLOS_CO_ASSIGN_OR_RETURN(report, co_await local_.Make(view, deadline));
  }
  report.responders = {{local_.node().id(),
                        static_cast<uint64_t>(absl::ToInt64Seconds(local_.node().uptime())),
                        host.disk_bytes, host.disk_free_bytes}};
  co_return report;
}

base::Task<absl::StatusOr<std::string>> Monitor::Respond(rpc::Incoming request) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto number, backup::DecodeRecord<uint64_t>(request.body, "the request for a report"));
  const uint64_t view = number & ~ReportWithRoles::kRequestBit;
  if (view == 0 || view > std::size(kViewNames))
    co_return absl::UnimplementedError("an unknown view");
  THOLOS_CO_ASSIGN_OR_RETURN(
      const Report report,
      co_await base::RunOn(local_.deps().executor.shard(0),
                           OwnReport(static_cast<View>(view), request.deadline)));
  if (view != number && static_cast<View>(view) == View::kTableStatus)
    co_return backup::EncodeRecord(ReportWithRows::Pack(report));
  if (view != number) co_return backup::EncodeRecord(ReportWithRoles::Pack(report));
  if (static_cast<View>(view) == View::kJobs)
    co_return backup::EncodeRecord(ReportWithJobs{report});
  if (static_cast<View>(view) == View::kTableWrites)
    co_return backup::EncodeRecord(ReportWithWrites{report});
  if (static_cast<View>(view) > View::kFindings)
    co_return backup::EncodeRecord(ExtendedReport{report});
  co_return backup::EncodeRecord(report);
}

base::Task<absl::StatusOr<Report>> Monitor::Ask(ring::NodeInfo node, View view,
                                                base::Deadline deadline) {
  if (node.id == local_.node().id()) co_return co_await OwnReport(view, deadline);
  if (!local_.node().liveness().IsAlive(node.id)) co_return absl::UnavailableError("it is down");
  const bool has_details =
      view <= View::kSlowQueries ||
      (view == View::kTableStatus &&
       feature::kViewDetails.IsOnAt(local_.node().cluster()->transition().format_level));
  const auto body = co_await local_.deps().transport.Call(
      {.to = node.internode,
       .verb = rpc::kReportVerb,
       .body = backup::EncodeRecord(static_cast<uint64_t>(view) |
                                    (has_details ? ReportWithRoles::kRequestBit : 0))},
      deadline);
  if (absl::IsUnimplemented(body.status()))
    co_return absl::UnimplementedError("it runs an earlier release");
  if (!body.ok()) co_return body.status();
  THOLOS_CO_ASSIGN_OR_RETURN(Report report, DecodeReport(view, *body, has_details));
  if (report.responders.size() != 1 || report.responders[0].id != node.id)
    co_return absl::UnavailableError("another node has its address");
  co_return report;
}

base::Task<void> Monitor::AskWaitingNodes(Survey* survey) {
  while (!survey->waiting.empty()) {
    const ring::NodeInfo node = std::move(survey->waiting.back());
    survey->waiting.pop_back();
    absl::StatusOr<Report> report = co_await Ask(node, survey->view, survey->deadline);
    if (report.ok()) {
      survey->report.Merge(*std::move(report));
    } else if (!local_.options().faults.Has("silent_node_passes")) {
      survey->missing[node.internode] = report.status();
    }
  }
}

base::Task<void> Monitor::AddClusterFindings(Survey* survey, base::Deadline deadline) {
  HostFacts host = co_await local_.Host();
  Examination exam{local_, std::move(host), deadline};
  co_await CheckAvailability(&exam);
  CheckCluster(&exam);
  CompareMasterKeys(&exam, &survey->report.findings);
  co_await CheckRing(&exam);
  for (Finding& finding : survey->report.findings) {
    const auto is_subject = [&finding](const auto& entry) {
      return entry.first.ToString() == finding.subject;
    };
    if (finding.check != "node_down" || std::ranges::any_of(survey->missing, is_subject)) continue;
    finding.severity = Finding::kWarning;
    finding.evidence = "it is running, but some nodes get no heartbeats from it";
    finding.advice = "Unless it has just started, check the network between them.";
    finding.commands.clear();
  }
  for (const auto& [node, why] : std::exchange(survey->missing, {})) {
    const std::string address = node.ToString();
    if (std::ranges::any_of(survey->report.findings, [&address](const Finding& f) {
          return (f.check == "node_down" ||
                  (f.check == "disk_sick" && f.severity == Finding::kCritical)) &&
                 f.subject == address;
        }))
      continue;
    exam.Add({Finding::kWarning,
              "not_checked",
              address,
              base::StrCat("the node sent no report: ", why.message()),
              "Run the doctor again. If the node stays silent, read its log and restart it.",
              {StartCommand(node), RestartCommand(node)}});
  }
  survey->report.Merge({.findings = std::move(exam.findings)});
  AddressCommands(exam, &survey->report.findings);
}

base::Task<absl::StatusOr<cql::ClusterViewRows>> Monitor::Read(std::string name,
                                                               base::Deadline deadline) {
  const base::Gate::Holder holder = jobs_.scope().Enter();
  if (!holder || !started_) co_return absl::UnavailableError("the node is starting or stopping");
  const auto slot = surveys_.TryAcquire(1);
  if (!slot) co_return base::Overloaded("too many reads of cluster-wide views are running");
  if (name == "running_statements") co_return co_await control_.Rows(deadline);
  const auto* known = std::ranges::find(kViewNames, name);
  THOLOS_CHECK(known != std::end(kViewNames)) << name;
  const auto view = static_cast<View>(known - std::begin(kViewNames) + 1);
  const base::Clock& clock = local_.deps().clock;
  const bool may_read_files = view == View::kFindings || view == View::kLargePartitions;
  Survey survey{view, clock.Now() + std::min((deadline - clock.Now()) / 2,
                                             absl::Seconds(may_read_files ? 60 : 3))};
  const ring::ClusterState::Ptr state = local_.node().cluster();
  for (const auto& [id, node] : state->nodes()) survey.waiting.push_back(node);
  std::vector<base::Task<void>> askers;
  while (askers.size() < kNodesAskedAtOnce) askers.push_back(AskWaitingNodes(&survey));
  co_await base::WhenAll(std::move(askers));
  if (view == View::kFindings) co_await AddClusterFindings(&survey, deadline);

  cql::ClusterViewRows rows =
      RowsOfReport(view, survey.report, local_.node(), local_.parts().ring, clock.WallSeconds());
  for (const auto& [node, why] : survey.missing) {
    if (rows.warnings.size() == kMissingNodesNamed) {
      rows.warnings.push_back(base::StrCat(
          "the figures lack ", survey.missing.size() - kMissingNodesNamed, " more nodes"));
      break;
    }
    rows.warnings.push_back(
        base::StrCat("the figures lack ", node.ToString(), ": ", why.message()));
  }
  co_return rows;
}

}  // namespace tholos::node::monitor
