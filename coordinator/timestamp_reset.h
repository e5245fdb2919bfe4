// The operator's way to let a node's timestamps return to its clock (timestamp_ceiling.h).
#pragma once

#include <string>

#include "base/file_system.h"
#include "storage/engine.h"

namespace tholos::coordinator {

// Before the coordinator opens. If the directory has the file reset-timestamps, this removes the ceiling,
// and then the file.
base::Task<absl::Status> ResetTimestampsIfAsked(base::FileSystem& fs, std::string directory,
                                                storage::Engine& engine);

}  // namespace tholos::coordinator
