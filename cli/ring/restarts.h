// tholos can-stop, tholos upgrade: the commands of a rolling restart.
#pragma once

#include "cli/options.h"

namespace tholos::cli {

void AddCanStop(CLI::App& app, GlobalOptions& global);
void AddUpgrade(CLI::App& app, GlobalOptions& global);

}  // namespace tholos::cli
