// The options of ScyllaDB, Cassandra 2 and 6, DSE and Amazon Keyspaces (docs/reference/dialects.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cql/ast.h"

namespace tholos::cql {

enum class OptionOwner : uint8_t { kKeyspace, kTable };

// Returns the option in the spelling that all releases store, or nothing if it only tunes another system. What is left out
// or replaced is added to `ignored`. The error names an option that must not be ignored. Unknown names pass unchanged.
absl::StatusOr<std::optional<Option>> TranslateOption(OptionOwner owner, Option option,
                                                      std::vector<std::string>* ignored);

}  // namespace tholos::cql
