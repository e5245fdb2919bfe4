// Keeps the node's disk budget current while nothing is written, maintains the reserve file, and reports the disk's state in
// metrics, in the log and by gossip. On shard 0.
#pragma once

#include <string>

#include "base/job_runner.h"
#include "cluster/disk_notice.h"
#include "gossip/gossiper.h"
#include "node/node_deps.h"
#include "storage/disk/disk_budget.h"
#include "storage/disk/snapshot_space.h"

namespace tholos::node {

class DiskMonitor {
 public:
  // All arguments outlive it.
  DiskMonitor(const NodeOptions& options, NodeDeps deps, storage::DiskBudget& disk,
              gossip::Gossiper& gossiper);

  void Start(base::JobRunner& jobs);

 private:
  base::Task<absl::Status> Run();
  base::Task<void> MeasureSnapshots();
  void Report();

  const std::string directory_;
  const NodeDeps deps_;
  storage::DiskBudget& disk_;
  gossip::Gossiper& gossiper_;
  bool keeps_reserve_file_;
  int full_intervals_ = 0;  // in a row
  absl::Status measured_;
  storage::SnapshotSpace snapshots_;
  base::MonotonicTime next_measurement_;
  cluster::DiskNotice reported_;
  base::Gauge& full_;
  base::Gauge& room_bytes_;
  base::Gauge& reclaimable_bytes_;
  base::Gauge& reserve_file_bytes_;
};

}  // namespace tholos::node
