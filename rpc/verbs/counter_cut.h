// A cut of counter shards to respect -> the node's cut and state.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kCounterCutVerb{60};

}  // namespace tholos::rpc
