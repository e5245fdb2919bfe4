// One step of a repair session (repair/messages.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kRepairVerb{62};

}  // namespace tholos::rpc
