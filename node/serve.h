// Puts a node and its servers together on the real clock, disk and network.
#pragma once

#include "absl/status/status.h"
#include "node/command_line.h"
#include "node/log.h"
#include "node/self_restart.h"

namespace tholos::node {

// Returns after a signal or an error, when all has stopped. `restart` says whether the process is to execute itself again.
// REQUIRES: BlockSignals was called.
absl::Status Serve(const Config& config, const Arguments& arguments, ProcessLog& log,
                   Restart* restart);

}  // namespace tholos::node
