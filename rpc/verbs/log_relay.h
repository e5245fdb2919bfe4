// As Verb::kLogPropose and Verb::kLogRead, but a node that does not lead passes the request on to its leader, once. Release 0.6 responds
// with kUnimplemented.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kLogRelayProposeVerb{91};
inline constexpr Verb kLogRelayReadVerb{92};

}  // namespace tholos::rpc
