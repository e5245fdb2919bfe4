#include "node/self_restart.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <ranges>
#include <string>
#include <string_view>

namespace tholos::node {

absl::Status CheckInstalledProgram() {
  const std::string name = program_invocation_name;
  const char* const path = std::getenv("PATH");
  const bool is_searched = !name.contains('/') && path != nullptr;
  for (const auto directory : std::string_view(is_searched ? path : ".") | std::views::split(':')) {
    if (access((std::filesystem::path(std::string_view(directory)) / name).c_str(), X_OK) == 0)
      return absl::OkStatus();
  }
  return absl::ErrnoToStatus(errno, "its program " + name + " cannot be executed");
}

absl::Status ExecuteAgain(Restart restart, char** argv) {
  // Libraries keep descriptors that would survive.
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    const auto fd = static_cast<int>(std::strtol(entry.path().filename().c_str(), nullptr, 10));
    if (fd > STDERR_FILENO) fcntl(fd, F_SETFD, FD_CLOEXEC);
  }
  if (!error) execvp(restart == Restart::kInstalledProgram ? argv[0] : "/proc/self/exe", argv);
  return absl::ErrnoToStatus(error ? error.value() : errno, "the node cannot restart itself");
}

void RestoreProcessName(const char* program) {
  prctl(PR_SET_NAME, std::filesystem::path(program).filename().c_str());
}

}  // namespace tholos::node
