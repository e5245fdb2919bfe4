// Asks an acceptor to hold back a partition's conditional writes for a SERIAL read (replica/read_holds.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kHoldVerb{66};

}  // namespace tholos::rpc
