// Which backups a prune removes. All of this is pure.
//
//   backups   1      2      3      4
//   --keep               [--------------] now      2 stays, because the beginning of the span is rolled forward from it.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "backup/repository.h"

namespace tholos::backup {

struct Retention {
  std::set<std::string> removed;
  // These stay only because the schedule has not taken them. Their logs go.
  std::set<std::string> outdated;
  // Of these removed backups, these tables stay, because no newer backup has them.
  std::map<std::string, std::set<std::string>> last_of;
};

// `backups` lacks those that the options name. `streams_in_span` has the prefixes of the streams with logs in the span.
Retention PlanRetention(std::vector<BackupSummary> backups, std::set<std::string> streams_in_span,
                        const PruneOptions& options);

// The same backup, under another id and with only these tables.
absl::StatusOr<BackupManifest> ReducedTo(const std::set<std::string>& tables,
                                         BackupManifest backup);

}  // namespace tholos::backup
