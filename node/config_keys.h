// The settings by name: how each is read from its text and shown. docs/reference/settings.md has a table of
// them, which a test compares with this one.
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
  // "expected a number from 0 to 256, found 'many'".
  std::function<absl::Status(const std::string& value, Config*)> set;
  // As it can be given; empty: nothing is set.
  std::function<std::string(const Config&)> show;
};

const std::vector<ConfigKey>& ConfigKeys();
// The error suggests a similar name.
absl::StatusOr<const ConfigKey*> FindConfigKey(std::string_view name);

}  // namespace tholos::node
