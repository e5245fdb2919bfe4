// Whether a node that was away may serve what it has.
//
// Those who had to drop its hints have noted which tables lack writes there, and since when
// (hints/repair_needs.h). Once that is longer than a table's gc_grace_seconds, others may have purged
// tombstones that this node never got: what they deleted would come back from its copy, and a repair would
// spread it. Such a node has to be replaced.
//
// Only earlier releases purge like that, so the time ends when the last of the others stopped running one.
#pragma once

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/log.h"
#include "coordinator/hints/repair_needs.h"
#include "ring/cluster_state.h"
#include "rpc/transport.h"

namespace tholos::coordinator {

// Answers kMissedWrites. Before the transport starts; `needs` outlives it.
void TellMissedWrites(rpc::Transport& transport, const RepairNeeds& needs);

// Asks the others, before they take this node for alive; it waits for a silent one only if the verdict depends on it. On
// shard 0. kFailedPrecondition names the table, and says what to do.
base::Task<absl::Status> CheckMissedWrites(rpc::Transport& transport, const base::Clock& clock,
                                           ring::ClusterState::Ptr state, ring::NodeId self,
                                           base::Log* log = nullptr);

}  // namespace tholos::coordinator
