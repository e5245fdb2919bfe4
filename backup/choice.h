// Chooses the backup that a restore starts from.
#pragma once

#include <string>

#include "backup/sources.h"

namespace tholos::backup {

// Returns the id of the newest backup that suits the request. It does not prefer the own cluster's: one that replaces a
// lost cluster may already have backed up its empty tables. kFailedPrecondition lists the choices if it would have to guess.
// `own_stream` is the log stream that this cluster ships, if its clock has passed the request's time, and otherwise nil.
Task<absl::StatusOr<std::string>> ChooseBackup(Store& store, Job& job, RestoreRequest request,
                                               base::Uuid own_stream);

// Whether there is such a keyspace or table.
bool HasName(const data::Schema& schema, const std::string& name);
// Whether logs were shipped after the newest backup that has what `request` names.
Task<absl::StatusOr<bool>> NewestBackupHasLogs(Store& store, RestoreRequest request);

}  // namespace tholos::backup
