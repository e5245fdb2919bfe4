// How increments end, where one replica alone cannot say it.
#pragma once

#include <cstdint>
#include <span>

#include "absl/status/status.h"
#include "coordinator/consistency.h"

namespace tholos::coordinator {

// That it is not known whether an increment was counted: kTimeout, or kFailure if `why` is an error that a replica
// gave. `required`: answers that the level needs.
absl::Status UnknownCount(ConsistencyLevel level, uint32_t required, const absl::Status& why);

// Returns true for kTimeout and kFailure. Every other error says that nothing was counted.
bool MayHaveCounted(const absl::Status& error);

// The outcomes of the parts of one request become one. The result says that nothing was counted only
// if all parts say so, because a client, or this node after a TRUNCATE, then repeats the request.
absl::Status JoinCounts(ConsistencyLevel level, std::span<const absl::Status> parts);

}  // namespace tholos::coordinator
