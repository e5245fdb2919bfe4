// Begins one step of a purge on a node, and asks how far it is (node/purge/purger.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kPurgeVerb{87};
// Has a node store the report of a finished purge.
inline constexpr Verb kPurgeReportVerb{88};

}  // namespace tholos::rpc
