// This node's share of the views that cover the cluster.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "base/async/event.h"
#include "cql/statistics/shard_statistics.h"
#include "node/monitor/host_facts.h"
#include "node/monitor/report.h"
#include "node/node.h"

namespace tholos::node::monitor {

// On shard 0. The constructor's arguments outlive it.
class LocalReports {
 public:
  LocalReports(Node& node, const NodeOptions& options, const NodeDeps& deps);

  // Empty if statement statistics are switched off.
  std::vector<cql::ShardStatistics*> statistics() const;
  base::Task<void> RecordHistory(base::Event* stopping);
  // REQUIRES: `view` is not kFindings.
  base::Task<absl::StatusOr<Report>> Make(View view, base::Deadline deadline);
  base::Task<HostFacts> Host() const;

  Node& node() const { return node_; }
  const NodeOptions& options() const { return options_; }
  const NodeDeps& deps() const { return deps_; }

 private:
  base::Task<Report> OfShard(int index, View view);
  base::Task<absl::StatusOr<Report>> Tables();
  base::Task<absl::StatusOr<Report>> LargePartitions(base::Deadline deadline);

  Node& node_;
  const NodeOptions& options_;
  const NodeDeps& deps_;
  std::vector<std::unique_ptr<cql::ShardStatistics>> shards_;
  std::deque<HistorySample> history_;
};

bool IsUserTable(const data::TableSchema* table);
// "id = 7 AND day = '2024-05-01'". Empty if the key was not kept, or cannot be typed.
std::string KeyCondition(const data::TableSchema& table, const cql::PartitionName& name);
// The same, or else the token.
std::string ShownKey(const data::TableSchema& table, const cql::PartitionName& name);

}  // namespace tholos::node::monitor
