// Staging tables. A restore fills a hidden table, and one schema change then gives it the name of the
// table that it replaces. Until then it is streamed, repaired and indexed like any other table.
#pragma once

#include <string>
#include <string_view>

#include "data/schema/validate.h"

namespace tholos::data {

inline constexpr std::string_view kStagingPrefix = "tholos_restoring__";

inline std::string StagingName(std::string_view table) {
  return std::string(kStagingPrefix).append(table).substr(0, kTableNameBytesMax);
}
inline bool IsStagingName(std::string_view name) { return name.starts_with(kStagingPrefix); }
// The name that a staging table will get. Any other name is returned as it is.
inline std::string_view FinalName(std::string_view name) {
  return name.substr(IsStagingName(name) ? kStagingPrefix.size() : 0);
}

}  // namespace tholos::data
