// A restart that needs no service manager: the process stops in good order, and then executes its own program again.
#pragma once

#include <signal.h>

#include "absl/status/status.h"

namespace tholos::node {

// It is always blocked, and awaited only while the node serves.
inline constexpr int kRestartSignal = SIGUSR2;

// It runs the same program even if an upgrade has replaced the file. It returns only if that fails.
absl::Status ExecuteAgain(char** argv);
// At the start. The kernel has named a restarted process after /proc/self/exe.
void RestoreProcessName(const char* program);

}  // namespace tholos::node
