// Checks that a location is what the operator takes it for.
#pragma once

#include <string>

#include "backup/context.h"

namespace tholos::backup {

// kFailedPrecondition: the store lacks the marker that was written when the schedule was set. A directory whose file
// system is not mounted would take backups and logs without complaint.
Task<absl::Status> CheckScheduleMarker(Store& store, Schedule schedule);

// Returns whether the location is within the node's data directory, which it tells by `key`, an object that was just
// written. kFailedPrecondition: the node would remove or misread the objects there.
Task<absl::StatusOr<bool>> IsInDataDirectory(Context& context, std::string location,
                                             std::string key, bool with_logs);

}  // namespace tholos::backup
