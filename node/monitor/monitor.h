// Serves the views that cover the cluster. For each read the coordinator requests a report from every node, 16 at a time,
// and merges them. A node that gave none is named in a warning, or for the doctor in a finding.
#pragma once

#include <string>

#include "base/async/semaphore.h"
#include "base/job_runner.h"
#include "cql/node_views.h"
#include "node/monitor/local_reports.h"
#include "node/monitor/statement_control.h"

namespace tholos::node::monitor {

// On shard 0. The constructor's arguments outlive it.
class Monitor {
 public:
  // Before the transport starts.
  Monitor(ClusterMember& node, const NodeOptions& options, const NodeDeps& deps, Parts parts);
  // When all other parts of the node have started.
  base::Task<void> Start();
  // After the transport has stopped.
  base::Task<void> Stop();

  std::vector<cql::ShardStatistics*> statistics() const { return local_.statistics(); }
  cql::ClusterViewSource views();
  std::vector<cql::RunningStatements*> running() const { return control_.lists(); }
  cql::StatementCanceller canceller();

 private:
  struct Survey;
  base::Task<absl::StatusOr<cql::ClusterViewRows>> Read(std::string name, base::Deadline deadline);
  base::Task<absl::StatusOr<cql::CancelOutcome>> Cancel(cql::CancelFilter filter,
                                                        base::Deadline deadline);
  base::Task<void> AskWaitingNodes(Survey* survey);
  base::Task<absl::StatusOr<Report>> Ask(ring::NodeInfo node, View view, base::Deadline deadline);
  base::Task<absl::StatusOr<std::string>> Respond(rpc::Incoming request);
  base::Task<absl::StatusOr<Report>> OwnReport(View view, base::Deadline deadline);
  base::Task<void> AddClusterFindings(Survey* survey, base::Deadline deadline);

  LocalReports local_;
  StatementControl control_;
  bool started_ = false;
  base::Semaphore surveys_{base::Semaphore::ByOwner{16}};  // Further reads fail with OVERLOADED.
  bool records_ = false;
  base::JobRunner jobs_{local_.deps().metrics, local_.deps().log};
};

}  // namespace tholos::node::monitor
