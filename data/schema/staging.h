// Staging tables. A restore fills a hidden table, and one schema change then gives it the name of the
// table that it replaces. Until then it is streamed, repaired and indexed like any other table.
#pragma once

#include <string>
#include <string_view>

#include "base/checksum.h"
#include "data/schema/validate.h"

namespace tholos::data {

inline constexpr std::string_view kStagingPrefix = "tholos_restoring__";

// A name that would be too long ends with a hash instead.
inline std::string StagingName(std::string_view table) {
  std::string name = std::string(kStagingPrefix).append(table);
  if (name.size() <= kTableNameBytesMax) return name;
  const std::string hash = std::to_string(base::Checksum64(table));
  return name.substr(0, kTableNameBytesMax - hash.size()) + hash;
}
inline bool IsStagingName(std::string_view name) { return name.starts_with(kStagingPrefix); }
// The name that a staging table will get, unless it is that long. Any other name is returned as it is.
inline std::string_view FinalName(std::string_view name) {
  return name.substr(IsStagingName(name) ? kStagingPrefix.size() : 0);
}

}  // namespace tholos::data
