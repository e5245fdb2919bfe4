// Requests that overlap a TRUNCATE of their table.
//
// Such a request names a storage generation that has ended (data/schema/generation.cc), so replicas
// refuse it. The coordinator then runs it again on the current generation. That is always correct for
// a request that has not been answered: it takes effect after the TRUNCATE, and whatever the first
// attempt wrote has gone with the old generation. Dropping it would not be correct, because a
// coordinator that missed the TRUNCATE may have received the request long after it.
//
// A lightweight transaction or an increment is run again only if it certainly was not applied. Background
// writes (hints, batchlog replays, read repairs, counter folds) carry old data, and never are.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "coordinator/cluster_view.h"
#include "replica/write.h"

namespace tholos::coordinator {

// A request follows this many TRUNCATEs, and then fails with the error of its last attempt.
inline constexpr int kTruncationsFollowedMax = 8;

// If this node knows that the table was truncated, these move the id or the writes to its current
// generation and return true.
bool FollowTruncation(ClusterView& cluster, data::TableId* table);
bool FollowTruncation(ClusterView& cluster, replica::WritePtr* write);
bool FollowTruncation(ClusterView& cluster, std::vector<replica::WritePtr>* writes);

// Whether a write that ended with this error may have been applied.
bool MayBeApplied(const absl::Status& error);

// The outcome of a write after two attempts. It never says "not applied" if the first may have been.
absl::Status OutcomeOfAttempts(const absl::Status& first, const absl::Status& second);

}  // namespace tholos::coordinator
