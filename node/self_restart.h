// A restart that needs no service manager: the process stops in good order, and then executes its own program again.
#pragma once

#include <signal.h>

#include <cstdint>

#include "absl/status/status.h"

namespace tholos::node {

// It is always blocked, and awaited only while the node serves.
inline constexpr int kRestartSignal = SIGUSR2;

// A node that restarts by itself runs the same program, even if an upgrade has replaced the file. An operator's restart runs the installed
// one, as a service manager would.
enum class Restart : uint8_t { kNone, kSameProgram, kInstalledProgram };

// An error says why the program that the process was started as cannot be executed.
absl::Status CheckInstalledProgram();
// It returns only if that fails.
absl::Status ExecuteAgain(Restart restart, char** argv);
// At the start. The kernel has named a restarted process after /proc/self/exe.
void RestoreProcessName(const char* program);

}  // namespace tholos::node
