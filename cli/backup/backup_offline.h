// tholos backup list, verify and prune. They read the location themselves, and need no cluster.
#pragma once

#include <string>
#include <vector>

namespace tholos::cli {

void PrintBackups(const std::string& location);
// Without ids: all backups and logs. Ends the command with an error if anything is damaged or missing.
void VerifyLocation(const std::string& location, const std::vector<std::string>& ids);
// `keep_seconds` 0: only the backups of `ids` are removed.
void PruneLocation(const std::string& location, uint32_t keep_seconds,
                   const std::vector<std::string>& ids, bool plan_only);

}  // namespace tholos::cli
