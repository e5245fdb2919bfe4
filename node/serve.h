// Puts a node and its servers together on the real clock, disk and network.
#pragma once

#include "absl/status/status.h"
#include "node/command_line.h"
#include "node/log.h"

namespace tholos::node {

// Returns after a signal or an error, when all has stopped. `restarts` says whether the process is to execute itself again.
// REQUIRES: BlockSignals was called.
absl::Status Serve(const Config& config, const Arguments& arguments, ProcessLog& log,
                   bool* restarts);

}  // namespace tholos::node
