// The archive for a bug report. It has the schema and figures, but no rows, keys, roles or logs.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/doctor/findings.h"

namespace tholos::cli::doctor {

// Writes a new .tar.gz file. Returns a line for each part that could not be collected; missing.txt has them too.
absl::StatusOr<std::vector<std::string>> WriteBundle(const GlobalOptions& global,
                                                     std::vector<Finding> findings,
                                                     const std::string& path);

}  // namespace tholos::cli::doctor
