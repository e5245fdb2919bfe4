// The verbs of node/health/. Release 0.6 responds to kStartCheckVerb with kUnimplemented.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kReadinessVerb{83};
inline constexpr Verb kFormatHoldVerb{84};
inline constexpr Verb kStartCheckVerb{89};

}  // namespace tholos::rpc
