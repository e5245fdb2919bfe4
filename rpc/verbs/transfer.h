// The hints, batches and repair needs of a node that is decommissioned.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kTransferVerb{61};

}  // namespace tholos::rpc
