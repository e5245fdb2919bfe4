// Whether a replica's old values may be repaired onto another one (replica::Replica::CheckRepairSource).
//
//   table (16) | the other replica (16) | first token (8) | last token (8)  ->  nothing
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kRepairSourceVerb{86};

}  // namespace tholos::rpc
