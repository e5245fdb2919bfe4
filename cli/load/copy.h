// COPY of the shell.
#pragma once

#include <istream>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/connection.h"
#include "cli/load/row_loader.h"
#include "cli/shell/shell_words.h"

namespace tholos::cli {

// The command has its keyspace. Rows come from or go to its file, or `in` and `out`; figures go to
// standard output. A file of COPY TO appears when it is complete.
absl::Status RunCopy(const GlobalOptions& global, Connection& connection,
                     const CopyCommand& command, const std::string& consistency, std::istream* in,
                     std::ostream* out);

// Loads a file or a pipe. Only a file gets a progress file, so only its load can resume.
absl::StatusOr<LoadReport> LoadPath(const GlobalOptions& global, Connection& connection,
                                    const std::string& path, LoadOptions options);

// Files by their names or patterns ("orders-*.csv"), several of them between commas. kInvalidArgument
// names what is not there.
absl::StatusOr<std::vector<std::string>> FindFiles(const std::string& names);
// A pattern also matches the progress files and the bad rows of an earlier load.
void LeaveOutOwnFiles(std::vector<std::string>* paths);
// Some of several files may be empty, and none may remove the bad rows that another has left in an earlier run.
void SetOptionsOfParts(const std::vector<std::string>& paths, bool share_bad_file,
                       LoadOptions* options);

// "1,000 rows in 2.0 s, 500 rows/s"
std::string RowsPerSecond(uint64_t rows, double seconds);

}  // namespace tholos::cli
