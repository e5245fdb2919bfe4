// `tholos nodetool`: the verbs of Apache Cassandra's nodetool, for runbooks and scripts that call it and
// read what it prints.
#pragma once

#include <string>
#include <vector>

#include "cli/options.h"

namespace tholos::cli::nodetool {

// The whole command line after "nodetool"; the exit code. 0; 1: wrong usage, a verb that there is not, or no
// node answers; 2: the node refused. `global` says which node where -h does not.
int Run(GlobalOptions global, const std::vector<std::string>& words);

// The target that -h and -p mean. Cassandra's JMX port stands for the node's gRPC port.
std::string TargetOf(const std::string& given, const std::string& host, const std::string& port);

// The help is about one verb, or about all if `verb` is "". An unknown verb throws UsageError.
std::string HelpText(const std::string& verb);

}  // namespace tholos::cli::nodetool
