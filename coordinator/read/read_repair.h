// Read repair: brings replicas up to what a read found, before the read answers. So once a QUORUM
// read has shown a value, no later QUORUM read shows an older one.
//
// An update that is larger than a mutation may be (a merged row, where replicas hold different cells
// of it) goes in several (split_update.h); the read waits for all of them. A replica may show a part
// of it meanwhile, at ONE.
//
// A replica whose disk was rolled back may have rows that the others have deleted and purged. Before values are written, each
// source that may be such a replica must confirm that the target has cleared it (docs/internals/repair.md).
//
// Memory: what is to be written is charged to the shard's reads until it is (read_memory.h); of the
// messages made of it ShardContext::kRepairBytesMax are under way at a time.
#pragma once

#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "coordinator/coordinator.h"
#include "coordinator/progress.h"
#include "coordinator/replica_plan.h"
#include "coordinator/shard_context.h"
#include "data/partition.h"

namespace tholos::coordinator {

struct ReadRepair {
  data::TableId table;
  // What each replica lacks; replicas that lack nothing are not here.
  std::vector<std::pair<ReplicaPlan::Target, std::vector<data::Partition>>> lacking;
  // Everything that was found: for a replica that was not read and stands in for one whose repair fails
  // or is slow.
  std::vector<data::Partition> found;
  std::vector<ReplicaPlan::Target> spares;
  // How many replicas of each group must have it, and those that had it.
  Progress::Needs needs;
  std::vector<ReplicaPlan::Target> up_to_date;
  ConsistencyLevel level = ConsistencyLevel::kQuorum;
  base::Deadline deadline;
  uint64_t epoch = 0;  // ReplicaPlan::epoch
  TraceHandle trace = nullptr;
  // The replicas from which values come, except those whose responses showed that they await no peer.
  std::vector<ring::NodeId> sources = {};
};

// Returns when enough replicas have it durably; the typed kTimeout or kFailure of a read otherwise
// (IsPlanAgain where a replica is none any more).
// On the shard of `shard`.
base::Task<absl::Status> Repair(ShardContext& shard, ReadRepair repair);

}  // namespace tholos::coordinator
