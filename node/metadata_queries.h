// What a node's parts need to know from the metadata log.
#pragma once

#include <algorithm>
#include <string>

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

// Releases 0.2 and 0.3 call themselves 0.1.0, but their format levels differ.
inline std::string ReleaseOf(const cluster::Member& member) {
  if (member.release == "0.1.0" && member.format_level == 5) return "0.2.0";
  if (member.release == "0.1.0" && member.format_level == 10) return "0.3.0";
  return member.release;
}

}  // namespace tholos::node
