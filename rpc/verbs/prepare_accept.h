// A Paxos proposal to accept if the state and rows are as expected (replica/prepare_accept.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kPrepareAcceptVerb{49};

}  // namespace tholos::rpc
