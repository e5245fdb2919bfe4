// The verb of node/monitor/statement_control.h.
#pragma once

#include <cstdint>

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kStatementsVerb{82};

}  // namespace tholos::rpc
