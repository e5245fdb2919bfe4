// The rows of system_views.findings, as the tool prints them.
#pragma once

#include <string>
#include <vector>

#include "cli/connection.h"

namespace tholos::cli::doctor {

struct Finding {
  std::string severity;  // critical, warning or notice
  std::string check;
  std::string subject;
  std::string evidence;
  std::string advice;
  std::vector<std::string> commands;
  std::string partition_key;
  std::vector<std::string> nodes;
};

// The worst come first. A failure to get them is itself a finding. Their commands connect as `global` does.
std::vector<Finding> RequestFindings(Connection& connection, const GlobalOptions& global);

// 0: at most notices; 1: warnings; 3: critical findings. (2 is wrong usage.)
int ExitCodeOf(const std::vector<Finding>& findings);
std::string FindingsAsText(const std::vector<Finding>& findings);
std::string FindingsAsJson(const std::vector<Finding>& findings);

}  // namespace tholos::cli::doctor
