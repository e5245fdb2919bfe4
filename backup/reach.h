// How far shipped logs roll a backup forward.
//
// A time can be restored if the nodes without a round for it are no quorum (coverage.h), and the same
// holds for all times back to the backup:
//
//   A  backup|--------------------------|
//   B  backup|-------|      |-----------|      B lost its disk, or an object of it is damaged
//   C  backup|-------------------|             C is down
//            [===== window =============]      with three replicas
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "backup/log_index.h"

namespace tholos::backup {

inline constexpr int64_t kEndOfTime = std::numeric_limits<int64_t>::max();

struct Reach {
  // The logs are complete in this window. It is empty if the last time is before the first.
  int64_t first_micros = 0;
  int64_t last_micros = 0;
  // A hole ends the window, and there are logs beyond it. Otherwise the logs just end there.
  bool leaves_logs = false;
  // By table, the times of the window at which it had data that bypassed the commit log.
  std::map<std::string, TokenSet> loaded;

  // The last time at which all the tables can be restored.
  std::optional<int64_t> LastRestorable() const;
  // A table that cannot be restored to the end of the window.
  std::optional<std::string> LoadedAtEnd() const;
};

// The reach for the tables that `names` select, up to `until_micros`. `index` is LogIndex::Since the backup. It loses
// the states that turn out to be damaged.
Task<absl::StatusOr<Reach>> ReachOf(Store& store, LogIndex& index, const BackupManifest& backup,
                                    std::vector<std::string> names,
                                    int64_t until_micros = kEndOfTime);

// The schema and the ring at a time within the reach.
Task<absl::StatusOr<cluster::Metadata>> MetadataAt(Store& store, const LogIndex& index,
                                                   const BackupManifest& backup, int64_t micros);

}  // namespace tholos::backup
