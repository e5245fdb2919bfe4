// Reads of many partitions in one message (replica/read_batch.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kReadManyVerb{79};

}  // namespace tholos::rpc
