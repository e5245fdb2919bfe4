#include "cli/options.h"

#include <CLI/Error.hpp>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "cli/json_output.h"

namespace tholos::cli {

void Fail(const std::string& message) {
  ReportJson("error", JsonText(message));
  std::fflush(stdout);
  std::fprintf(stderr, "tholos: %s\n", message.c_str());
  throw CLI::RuntimeError(1);
}

std::string CannotOpen(std::string_view verb, std::string_view path) {
  const int error = errno;
  return absl::StrCat("cannot ", std::string(verb), " ", std::string(path), error == 0 ? "" : ": ",
                      error == 0 ? "" : std::strerror(error));
}

std::string ReadPasswordFile(const std::string& path) {
  std::error_code error;
  const auto permissions = std::filesystem::status(path, error).permissions();
  constexpr auto kOthers = std::filesystem::perms::group_all | std::filesystem::perms::others_all;
  errno = 0;
  std::ifstream file(path);
  if (!file) Fail(CannotOpen("read", path));
  if ((permissions & kOthers) != std::filesystem::perms::none)
    Fail(absl::StrCat(path, " can be read by others than its owner: chmod 600 ", path));
  std::string password;
  std::getline(file, password);
  if (!password.empty() && password.back() == '\r') password.pop_back();
  if (password.empty()) Fail(absl::StrCat(path, " has no password in its first line"));
  return password;
}

}  // namespace tholos::cli
