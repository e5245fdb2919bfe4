// What clients have done to a table can make an import into it give wrong results. This finds out before anything is loaded.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "cli/connection.h"
#include "data/schema/schema.h"

namespace tholos::cli {

// The harms that the user has accepted, each by a flag.
struct AcceptedHarms {
  bool returning_rows = false;
  bool lost_counts = false;
  bool repeated_elements = false;
};

// `newest_seconds` is the time of the newest write in the files. kFailedPrecondition names each harm that is possible, and its flag.
absl::Status CheckHarms(Connection& connection, const data::TableSchema& table,
                        int64_t newest_seconds, int64_t now_seconds, const AcceptedHarms& accepted);

}  // namespace tholos::cli
