// The command `tholos watch`.
#pragma once

#include "cli/options.h"

namespace tholos::cli {

// Adds the subcommand, as the functions of options.h do.
void AddWatch(CLI::App& app, GlobalOptions& global);

}  // namespace tholos::cli
