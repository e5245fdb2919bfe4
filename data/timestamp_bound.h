// How far ahead of the clock a client's timestamp may be by default.
#pragma once

#include "absl/time/time.h"

namespace tholos::data {

// A value with a later one would win over every write and delete until then. ScyllaDB has the same bound.
inline constexpr absl::Duration kTimestampAheadMax = absl::Hours(72);

}  // namespace tholos::data
