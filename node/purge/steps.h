// The steps of a purge on one node. Each begins only when all nodes have finished the one before it.
//
//   kDeliver  Hints and logged batches reach their replicas, and settled Paxos notes replace open proposals.
//   kRepair   Every replica gets the tombstones and the newer values. Proposals that are still open are finished.
//   kViews    Stale entries of views get tombstones.
//   kErase    The commit log is replaced, and all SSTables and their indexes are rewritten.
//
// After the first three, nothing can bring an old value to a node again. Shard 0 only.
#pragma once

#include <string>
#include <vector>

#include "base/job_runner.h"
#include "coordinator/views/upkeep.h"
#include "node/cluster_member.h"
#include "node/node_deps.h"
#include "storage/engine.h"

namespace tholos::backup {
class Service;
}

namespace tholos::cluster {
class RingMover;
}

namespace tholos::coordinator {
class ClusterCoordinator;
}

namespace tholos::repair {
class Service;
}

namespace tholos::node {

enum class PurgeStep : uint8_t { kDeliver, kRepair, kViews, kErase, kCount };

struct PurgeContext {
  ClusterMember& node;
  const NodeOptions& options;
  const NodeDeps& deps;
  storage::Engine& engine;
  coordinator::ClusterCoordinator& coordinator;
  coordinator::ViewUpkeep& views;
  cluster::RingMover& ring;
  repair::Service& repair;
  backup::Service* backup;  // null: the node has no backups
  base::JobRunner& jobs;
};

// What a name of KEYSPACE or KEYSPACE.TABLE stands for.
struct PurgeScope {
  static PurgeScope Of(const data::Schema& schema, std::vector<std::string> names);
  bool Selects(std::string_view keyspace, std::string_view table) const;

  std::vector<std::string> names;
  std::vector<std::shared_ptr<const data::TableSchema>> tables;  // of users
  std::vector<data::ViewPtr> views;
  std::vector<std::shared_ptr<const data::TableSchema>> paxos_tables;
};

struct PurgeProgress {
  std::string doing;
  std::vector<std::string> remains;  // sentences about what can still hold older data
};

// `before_micros` is the time at which the purge began. The references outlive the task.
base::Task<absl::Status> RunPurgeStep(const PurgeContext& context, PurgeStep step, PurgeScope scope,
                                      int64_t before_micros, PurgeProgress& progress);

}  // namespace tholos::node
