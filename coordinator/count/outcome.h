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

// The outcomes of the parts of one request become one. A refusal (kUnavailable, kOverloaded) says
// that nothing was done, so the result is a refusal only if all parts were refused.
absl::Status JoinCounts(ConsistencyLevel level, std::span<const absl::Status> parts);

}  // namespace tholos::coordinator
