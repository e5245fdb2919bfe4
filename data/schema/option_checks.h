// The rules for the values of single table options; for table_options.cc. All errors are
// kInvalidArgument in Cassandra's words.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "data/schema/table_options.h"

namespace tholos::data {

// A map as a statement gives it becomes the one that is kept: classes with their packages, defaults
// that Cassandra writes out added.
absl::Status CompleteCompaction(OptionMap* options);
absl::Status CompleteCompression(OptionMap* options);
absl::Status CompleteCaching(OptionMap* options);
// "99PERCENTILE", "99.0p", "50MS", "always": as Cassandra shows them.
absl::Status CompleteSpeculation(std::string_view option, std::string* value);

// Each option for itself.
absl::Status ValidateEachOption(const TableSchema& table);

// An option that Cassandra had before 4.0. The schemas of many programs still set it: SetTableOption
// takes any value and keeps none.
bool IsOptionOfOldCassandra(std::string_view name);

// What does nothing here of the option `name` that the table has got, unless it is as it would be
// anyway: "memtable", "compaction.log_all".
std::vector<std::string> OptionsWithoutEffect(std::string_view name, const TableSchema& table);

}  // namespace tholos::data
