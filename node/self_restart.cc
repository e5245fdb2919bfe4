#include "node/self_restart.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>

namespace tholos::node {

absl::Status ExecuteAgain(char** argv) {
  // Libraries keep descriptors that would survive.
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    const auto fd = static_cast<int>(std::strtol(entry.path().filename().c_str(), nullptr, 10));
    if (fd > STDERR_FILENO) fcntl(fd, F_SETFD, FD_CLOEXEC);
  }
  if (!error) execv("/proc/self/exe", argv);
  return absl::ErrnoToStatus(error ? error.value() : errno, "the node cannot restart itself");
}

void RestoreProcessName(const char* program) {
  prctl(PR_SET_NAME, std::filesystem::path(program).filename().c_str());
}

}  // namespace tholos::node
