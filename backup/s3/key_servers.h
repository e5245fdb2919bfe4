// Master keys that Vault's transit engine or AWS KMS keeps encrypted (encryption/key_file.h). All calls block.
//
// The servers' addresses and credentials come from the variables that their own tools use. Errors contain no keys and no credentials.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "encryption/key_file.h"

namespace tholos::backup {

// `source` is that of a KeyLine.
absl::StatusOr<encryption::KeyLine> WrapKey(const std::string& source,
                                            const std::string& master_key);
absl::StatusOr<std::string> UnwrapKey(const encryption::KeyLine& line);

// Reads the key file, and asks the servers for the keys that the keyring does not know yet.
absl::Status LoadKeyFile(const std::string& path, encryption::Keyring* keyring,
                         bool* uses_vault = nullptr);

struct TokenLife {
  absl::Duration renew_in = absl::InfiniteDuration();
  std::string warning;  // It ends soon, and cannot be renewed beyond that.
};
// A token that may not look itself up has no known end.
TokenLife RenewVaultToken();

}  // namespace tholos::backup
