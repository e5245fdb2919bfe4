// The verbs of node/health/. Any release may be sent them. An earlier one responds with kUnimplemented.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kReadinessVerb{83};
inline constexpr Verb kFormatHoldVerb{84};
inline constexpr Verb kStartCheckVerb{89};

}  // namespace tholos::rpc
