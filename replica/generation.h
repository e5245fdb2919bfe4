// Requests that name an earlier storage generation of their table (data/schema/generation.cc).
#pragma once

#include "absl/status/status.h"
#include "replica/write.h"
#include "ring/cluster_state.h"

namespace tholos::replica {

// kNotReplica with the epoch of `state` if the table was truncated since it had this id, so that the
// sender catches up. OK for a current or an unknown id.
absl::Status CheckGeneration(const ring::ClusterState& state, const data::TableId& table);

// The same mutation for the generation `table` of its table.
Write Readdressed(Write write, const data::TableId& table);

}  // namespace tholos::replica
