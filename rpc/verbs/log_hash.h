// An epoch of the metadata log -> the hash of the log up to there (cluster/fork_check.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kLogHashVerb{65};

}  // namespace tholos::rpc
