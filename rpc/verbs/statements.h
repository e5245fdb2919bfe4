// The verb of node/monitor/statement_control.h. Any release may be sent it. An earlier one responds with kUnimplemented.
#pragma once

#include <cstdint>

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kStatementsVerb{82};

// From this format level on, envelopes name the owner of their work, and there are service levels.
inline constexpr uint32_t kOwnersLevel = 13;

}  // namespace tholos::rpc
