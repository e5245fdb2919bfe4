// The verbs of cluster/copy_check.h.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kIdentifyVerb{80};
inline constexpr Verb kFindDuplicateVerb{81};

}  // namespace tholos::rpc
