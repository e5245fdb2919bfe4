// tholos doctor, tholos running and tholos statements.
#pragma once

#include "cli/options.h"

namespace tholos::cli {

void AddDoctor(CLI::App& app, GlobalOptions& global);
void AddRunning(CLI::App& app, GlobalOptions& global);
void AddStatements(CLI::App& app, GlobalOptions& global);

}  // namespace tholos::cli
