// Reading a replica's change log, and waiting for new entries (watch/messages.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kPollChangesVerb{67};
inline constexpr Verb kAwaitChangesVerb{68};

}  // namespace tholos::rpc
