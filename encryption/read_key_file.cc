// The one part of this module that calls the operating system. Programs need the keys before they have a file system.
#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "encryption/key_file.h"

namespace tholos::encryption {

absl::StatusOr<std::string> ReadKeyFile(const std::string& path) {
  std::error_code error;
  const std::filesystem::file_status status = std::filesystem::status(path, error);
  std::ifstream file(path, std::ios::binary);
  if (!file.is_open() || std::filesystem::is_directory(status)) {
    if (path.ends_with('='))
      return absl::InvalidArgumentError("expected the path of a key file, and not a key");
    const std::error_code why(file.is_open() ? EISDIR : errno, std::generic_category());
    return absl::FailedPreconditionError(
        base::StrCat("cannot read the key file ", path, ": ", why.message()));
  }
  std::string text;
  for (std::array<char, 4096> part = {}; file && text.size() <= kKeyFileBytesMax;)
    text.append(part.data(), static_cast<size_t>(file.read(part.data(), part.size()).gcount()));
  if (file.bad()) return absl::FailedPreconditionError("cannot read the key file " + path);
  if (text.size() > kKeyFileBytesMax)
    return absl::InvalidArgumentError(path + " has more than 1 MiB, and is no key file");
  THOLOS_ASSIGN_OR_RETURN(const std::vector<KeyLine> lines, ParseKeyFile(text, path));
  using std::filesystem::perms;
  if ((status.permissions() & perms::others_read) != perms::none &&
      std::ranges::count(lines, kPlainSource, &KeyLine::source) > 0)
    return base::ForOperator(absl::FailedPreconditionError(
        base::StrCat("all users can read the keys in ", path, ". Run: chmod o-r ", path)));
  return text;
}

}  // namespace tholos::encryption
