// Paths that a user writes inside a command, where no shell has expanded them.
#pragma once

#include <string>

namespace tholos::cli {

// Replaces a leading ~ or ~user by that home directory. An unknown user's stays as it is.
std::string ExpandHome(const std::string& path);

}  // namespace tholos::cli
