#include "coordinator/read/repair_plan.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/container/btree_map.h"
#include "base/status_macros.h"
#include "coordinator/read/resolve.h"

namespace tholos::coordinator {
namespace {

// A range read at a SERIAL level is a quorum read, and is repaired as one.
ConsistencyLevel LevelOfRepair(ConsistencyLevel read) {
  return IsSerial(read) ? QuorumLevelOf(read) : read;
}

// Writes `updates` to the replicas of `plan`, except those that `read` found to be up to date.
ReadRepair RepairByPlan(const ReadRepair& read, const ReplicaPlan& plan,
                        const std::vector<data::Partition>& updates) {
  ReadRepair repair{.table = read.table,
                    .needs = plan.needs,
                    .level = read.level,
                    .deadline = read.deadline,
                    .epoch = plan.epoch,
                    .trace = read.trace,
                    .sources = read.sources};
  for (const ReplicaPlan::Target& target : plan.targets) {
    const auto is_target = [&](const ReplicaPlan::Target& one) { return one.node == target.node; };
    if (std::ranges::any_of(read.up_to_date, is_target)) {
      repair.up_to_date.push_back(target);
    } else if (target.counts()) {
      repair.lacking.emplace_back(target, updates);
    }
  }
  return repair;
}

}  // namespace

absl::StatusOr<std::vector<ReadRepair>> PlanRepairs(ClusterView& cluster,
                                                    const data::ReadCommand& command,
                                                    const std::vector<data::Partition>& merged,
                                                    ReadRepair repair) {
  const ring::ClusterState& state = *cluster.state.Get();
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(state, command.table));
  absl::btree_map<data::DecoratedKey, const ring::TokenReplicas*> changing;
  for (const auto& [replica, updates] : repair.lacking) {
    for (const data::Partition& update : updates) {
      THOLOS_ASSIGN_OR_RETURN(const ring::TokenReplicas* replicas,
                              state.FindTokenReplicas(keyspace, update.key.token));
      if (replicas->other_strategy != nullptr) changing.emplace(update.key, replicas);
    }
  }

  // The partitions come in token order, so those of one token range follow each other.
  std::vector<std::vector<data::Partition>> ranges;
  if (!changing.empty()) {
    const ring::TokenReplicas* previous = nullptr;
    for (data::Partition& update : AsUpdates(command, merged)) {
      const auto found = changing.find(update.key);
      if (found == changing.end()) continue;
      if (std::exchange(previous, found->second) != found->second) ranges.emplace_back();
      ranges.back().push_back(std::move(update));
    }
  }

  std::vector<ReadRepair> repairs;
  for (const std::vector<data::Partition>& updates : ranges) {
    THOLOS_ASSIGN_OR_RETURN(const ReplicaPlan plan,
                            PlanKey(cluster, state, keyspace, updates.front().key.token,
                                    LevelOfRepair(repair.level), PlanWrite));
    repairs.push_back(RepairByPlan(repair, plan, updates));
  }
  repairs.push_back(std::move(repair));
  return repairs;
}

}  // namespace tholos::coordinator
