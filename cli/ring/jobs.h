// The background jobs of all nodes, for `tholos tasks`.
#pragma once

#include "cli/connection.h"

namespace tholos::cli {

// Prints a table of all jobs, and fails if it lacks a node.
void PrintJobs(Connection& connection);
// Prints a line for each job that is failing. It prints nothing if the release or the role does not give them.
void PrintFailingJobs(Connection& connection);

}  // namespace tholos::cli
