// A statement for the proposer of a popular partition (cql/forward_message.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kForwardStatementVerb{94};

}  // namespace tholos::rpc
