// Reads of many partitions in one message (replica/read_batch.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

// From this format level on, all nodes know the verb and data::ReadCommand::row_bytes_max.
inline constexpr uint32_t kReadManyLevel = 12;
inline constexpr Verb kReadManyVerb{79};

}  // namespace tholos::rpc
