// tholos logins: what each node must demand of its clients, and the way to open a secured cluster again.
#pragma once

#include "cli/options.h"

namespace tholos::cli {

void AddLogins(CLI::App& app, GlobalOptions& global);

}  // namespace tholos::cli
