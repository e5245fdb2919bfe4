// The command `tholos import`.
#pragma once

#include "cli/options.h"

namespace tholos::cli {

// Adds the subcommand, as the functions of options.h do.
void AddImport(CLI::App& app, GlobalOptions& global);

}  // namespace tholos::cli
