// The key file: a text with one master key on each line (docs/internals/format-encryption.md). Errors never contain a key.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "encryption/keyring.h"

namespace tholos::encryption {

inline constexpr char kPlainSource[] = "plain";
inline constexpr size_t kKeyFileBytesMax = 1 << 20;

struct KeyLine {
  KeyId id = 0;
  std::string source;  // kPlainSource, "vault:MOUNT/NAME" or "kms:KEY"
  std::string data;    // the key in Base64, or what the key server has made of it

  static KeyLine Plain(std::string_view master_key);
  friend bool operator==(const KeyLine&, const KeyLine&) = default;
};

// kInvalidArgument names the file and the line.
absl::StatusOr<std::vector<KeyLine>> ParseKeyFile(std::string_view text, std::string_view path);
std::string FormatKeyFile(const std::vector<KeyLine>& lines);

// Has a key server decrypt the key of a line. It may block.
using Unwrap = std::function<absl::StatusOr<std::string>(const KeyLine&)>;
// Sets all keys of the file, or none. `unwrap` is called only for those that the keyring does not know yet, and may be null.
absl::Status LoadKeys(std::string_view text, std::string_view path, const Unwrap& unwrap,
                      Keyring* keyring);

// Blocks. It refuses a file with a plain key that all users of the machine can read.
absl::StatusOr<std::string> ReadKeyFile(const std::string& path);

}  // namespace tholos::encryption
