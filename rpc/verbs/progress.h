// A node's progress mark -> the highest one that was known before.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kProgressVerb{63};

}  // namespace tholos::rpc
