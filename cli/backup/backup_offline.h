// tholos backup list, verify and prune. They read the location themselves, and need no cluster.
#pragma once

#include <string>
#include <vector>

namespace tholos::cli {

struct OfflineLocation {
  std::string location;
  std::string master_key;  // a key file, or empty
};

void PrintBackups(const OfflineLocation& at);
// Without ids: all backups and logs. Ends the command with an error if anything is damaged or missing.
void VerifyLocation(const OfflineLocation& at, const std::vector<std::string>& ids,
                    bool allow_unencrypted);
// `keep_seconds` 0: only the backups of `ids` are removed.
void PruneLocation(const OfflineLocation& at, uint32_t keep_seconds,
                   const std::vector<std::string>& ids, bool plan_only);

}  // namespace tholos::cli
