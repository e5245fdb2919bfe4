// Restores tables into the live cluster.
//
//   1. Finds the sources (sources.h), and says what will happen.
//   2. Creates the missing keyspaces, and a staging table for each table that is not merged.
//   3. Loads the files (bulk_load.h): into the staging tables first, and then into the tables that are merged.
//   4. Puts all staging tables in place in one schema change. Those of the roles are read instead, and dropped.
//
// A table that is replaced is dropped in step 4, with an automatic snapshot. After an error before that, the
// staging tables are dropped and the other tables are as they were, except those that were being merged.
//
// The id of a staging table begins with a hash of the job's id. A job that is started again, on any node, thus
// finds its staging tables, or finds that they are in place already.
#pragma once

#include "backup/sources.h"

namespace tholos::backup {

// kInvalidArgument names what does not go together.
absl::Status CheckRestoreRequest(const RestoreRequest& request);

Task<absl::Status> RunRestore(Context& context, Peers& peers, Job& job, RestoreRequest request);

}  // namespace tholos::backup
