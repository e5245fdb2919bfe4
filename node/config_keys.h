// The rows of settings.def at run time.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "node/config.h"

namespace tholos::node {

struct ConfigKey {
  std::string_view name;
  std::string_view section;
  bool is_live = false;
  std::string range;      // Markdown
  std::string_view help;  // Markdown
  std::string_view flag;  // of tholosd; empty: there is only --set
  // "expected a number from 0 to 256, found 'many'". The member no longer shares its value with copies.
  std::function<absl::Status(const std::string& value, Config*)> set;
  // As it can be given; empty: nothing is set.
  std::function<std::string(const Config&)> show;
};

const std::vector<ConfigKey>& ConfigKeys();
// The error suggests a similar name.
absl::StatusOr<const ConfigKey*> FindConfigKey(std::string_view name);

// A copy whose tunable members share nothing.
Config Unshared(Config config);
// Gives the tunable members of `running`, and so all their copies, the values of `from`.
void SetTunables(const Settings& from, const Settings& running);

// The tables of docs/reference/settings.md, with an empty line between them.
std::string DescribeSettings();

}  // namespace tholos::node
