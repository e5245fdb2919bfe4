// What a node's parts need to know from the metadata log.
#pragma once

#include <algorithm>

#include "base/status_macros.h"
#include "cluster/metadata_log.h"

namespace tholos::node {

inline base::Task<absl::StatusOr<uint64_t>> CommittedEpoch(cluster::MetadataLog* log,
                                                           base::Deadline deadline) {
  THOLOS_CO_RETURN_IF_ERROR(co_await log->log().ReadBarrier(deadline));
  co_return log->metadata()->epoch;
}

// The removal may wait for a ring change, which in turn waits for a node that is restoring.
inline bool IsGivenUp(const cluster::Metadata& now, const ring::NodeId& node) {
  return now.RemovesAsDead(node) || std::ranges::any_of(now.turns, [&node](const auto& turn) {
           return turn.second.dead && turn.second.replaces.value_or(turn.first) == node;
         });
}

}  // namespace tholos::node
