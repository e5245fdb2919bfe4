// Whether the schedule's location can restore the cluster to the present. This is derived from the location alone, so
// no restart or failure can make the cluster forget that it needs a backup.
#pragma once

#include <string>

#include "backup/reach.h"

namespace tholos::backup {

struct WindowCheck {
  std::string error;  // Empty: the window reaches the present.
  bool wants_backup = false;
  bool for_load = false;  // only because a table was restored or imported
};

// It reads the listing and the states, but not the rounds. For a background loop.
Task<absl::StatusOr<WindowCheck>> CheckWindow(Store& store, cluster::Metadata::Ptr present,
                                              int64_t now_micros);

}  // namespace tholos::backup
