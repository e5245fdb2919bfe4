// The command line of tholosd, and the settings that follow from it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "node/config.h"

namespace tholos::node {

// A file, and single keys over it.
struct Arguments {
  std::string config_file;
  std::map<std::string, std::string> keys;  // by flags of their own
  std::vector<std::string> settings;        // KEY=VALUE
  bool shows_settings = false;
};

// Returns an exit code if the process is to end: it has then printed the help, or the error.
std::optional<int> ParseCommandLine(int argc, char** argv, Arguments* arguments);

// It reads the file anew, and checks the result.
absl::StatusOr<Config> ReadConfig(const Arguments& arguments);

}  // namespace tholos::node
