// The verbs of node/health/. Release 0.6 responds to those from kStartCheckVerb on with kUnimplemented.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kReadinessVerb{83};
inline constexpr Verb kFormatHoldVerb{84};
inline constexpr Verb kStartCheckVerb{89};
inline constexpr Verb kTrialWriteVerb{90};
inline constexpr Verb kRestartCheckVerb{93};

}  // namespace tholos::rpc
