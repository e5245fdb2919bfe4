// Opens the settings and the key file as the next start of this process would (health/start_check.h). All calls block.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "node/config.h"
#include "node/node_options.h"

namespace tholos::node {

inline bool HasPermissionsByDefault(const Config& config) {
  return config.authenticator == "password" && config.authorizer == "auto";
}

// It asks the key server for every key, and renews Vault's token.
absl::StatusOr<NextStart> RehearseStart(const Config& running,
                                        const absl::StatusOr<Config>& config);

// It changes with the contents and the permissions of the files. Empty paths are passed over.
uint64_t HashOfFiles(const std::vector<std::string>& paths);

}  // namespace tholos::node
