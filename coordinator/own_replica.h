// The short way: this node's own replica answers a request alone.
//
// ReplicaPlan puts this node first among the replicas. Where one answer is enough and this node has
// a copy, the general way would ask it and nobody else; here it is asked without plan, message and
// round. What this changes is cost only:
//
//   a read    the engine has its rows in memory and answers at once. Otherwise nothing was begun, and
//             the general way goes on, with others to ask if this disk is slow.
//   a write   this node's replica is the only one (write/write.cc). An error goes the general way.
//
// Not for traced requests, nor for what is counted in several groups or decided by agreement
// (EACH_QUORUM, SERIAL), nor for ANY.
#pragma once

#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/coordinator.h"
#include "coordinator/shard_context.h"

namespace tholos::coordinator {

// Whether one answer is enough and this node has a copy of `token`. `only`: and nobody else does or
// will have one.
bool OwnReplicaIsEnough(const ClusterView& cluster, const ring::ClusterState& state,
                        std::string_view keyspace, data::Token token, ConsistencyLevel level,
                        bool only);

// Whether the short way is worth trying for a read.
bool MayReadOwnReplica(ShardContext& shard, const data::ReadCommand& command,
                       const RequestOptions& options);
// REQUIRES: MayReadOwnReplica at `epoch`, `command.now_seconds` is set, and the arguments outlive the task. Nothing: go the general way, with
// the command as it was. The task is ready on the shard that owns the partition.
base::Task<std::optional<ReadPage>> ReadOwnReplica(ShardContext& shard, data::ReadCommand& command,
                                                   const RequestOptions& options, uint64_t epoch);

// Coordinator::PeekRow.
base::Task<bool> PeekOwnRow(ShardContext& shard, Coordinator::RowPeek peek, data::RowState* row);

}  // namespace tholos::coordinator
