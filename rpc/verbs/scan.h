// A replica filters and aggregates: a scan command -> partial aggregates or rows, and a digest.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kScanVerb{48};

}  // namespace tholos::rpc
