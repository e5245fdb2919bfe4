// One step of a backup or of a bulk load (backup/messages.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kBackupVerb{64};

}  // namespace tholos::rpc
