// This node's share of the views that cover the cluster.
#pragma once

#include <memory>
#include <vector>

#include "base/job_runner.h"
#include "base/metric_sums.h"
#include "cql/statistics/shard_statistics.h"
#include "node/cluster_member.h"
#include "node/monitor/failure_log.h"
#include "node/monitor/history.h"
#include "node/monitor/host_facts.h"
#include "node/monitor/logged_problems.h"
#include "node/monitor/parts.h"
#include "node/monitor/report.h"
#include "node/node_deps.h"

namespace tholos::node::monitor {

// On shard 0. The constructor's arguments outlive it.
class LocalReports {
 public:
  LocalReports(ClusterMember& node, const NodeOptions& options, const NodeDeps& deps, Parts parts);

  // Empty if statement statistics are switched off.
  std::vector<cql::ShardStatistics*> statistics() const;
  // REQUIRES: the history was started.
  void Start(base::JobRunner& jobs);
  base::Task<base::MetricSums> ReadMetrics() const;
  // The metrics of 30 to 60 seconds ago.
  const base::MetricSums& earlier_metrics() const { return earlier_metrics_; }
  std::vector<Failures> RecentFailures() const;
  History& history() { return history_; }
  const LoggedProblems& logged() const { return parts_.logged; }
  // REQUIRES: `view` is not kFindings.
  base::Task<absl::StatusOr<Report>> Make(View view, base::Deadline deadline);
  base::Task<HostFacts> Host() const;

  ClusterMember& node() const { return node_; }
  const Parts& parts() const { return parts_; }
  const NodeOptions& options() const { return options_; }
  const NodeDeps& deps() const { return deps_; }

 private:
  absl::Duration UntilNextSample();
  base::Task<absl::Status> RecordHistory(cql::RequestTotals& before, base::Job& job);
  base::Task<void> SampleMetrics(base::MetricSums& latest);
  base::Task<Report> OfShard(int index, View view);
  base::Task<absl::StatusOr<Report>> Tables();
  base::Task<absl::StatusOr<Report>> WrittenTables();
  base::Task<absl::StatusOr<Report>> LargePartitions(base::Deadline deadline);

  ClusterMember& node_;
  const NodeOptions& options_;
  const NodeDeps& deps_;
  std::vector<std::unique_ptr<cql::ShardStatistics>> shards_;
  const Parts parts_;
  History history_{node_, options_, deps_, parts_.disk};
  base::MetricSums earlier_metrics_{""};
  int64_t sample_end_seconds_ = 0;
};

bool IsUserTable(const data::TableSchema* table);
// "id = 7 AND day = '2024-05-01'". Empty if the key was not kept, or cannot be typed.
std::string KeyCondition(const data::TableSchema& table, const cql::PartitionName& name);
// The same, or else the token.
std::string ShownKey(const data::TableSchema& table, const cql::PartitionName& name);

}  // namespace tholos::node::monitor
