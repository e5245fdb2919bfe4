// A call of the Admin service that one node passes on to another (node/grpc/relayed_calls.h). It needs format level 13.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kAdminVerb{85};

}  // namespace tholos::rpc
