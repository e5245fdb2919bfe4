// tholos restart: restarts nodes one at a time, each under the lease for its stop (node/health/stop_lease.h).
//
// The command only asks and waits. The nodes restart themselves, and end the lease. A node counts as restarted when it has another
// generation, whoever has caused that, so several commands can run at once, and one can be killed anywhere.
#pragma once

#include "cli/options.h"

namespace tholos::cli {

void AddRestart(CLI::App& app, GlobalOptions& global);

}  // namespace tholos::cli
