// The names of Cassandra's SSTable files, and what their version says about the layout.
//
//   nb-17-big-Data.db      version, generation, index format, component
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace tholos::migrate {

// The differences between versions that matter to a reader of the data. It reads no index, so the
// formats `big` and `bti` are alike.
struct Version {
  std::string name;
  int release = 0;  // the major release of Cassandra that introduced it: 3, 4 or 5

  bool has_statistics_checksums() const { return release >= 4; }
  bool has_raw_chunks() const { return release >= 4; }
  bool has_short_partition_deletion() const { return release >= 5; }
  // Cassandra 3.0 has only frozen user types, and does not mark them as frozen.
  bool may_omit_frozen() const { return release == 3; }
};

bool IsDataFile(std::string_view path);
// kUnimplemented names the file and the versions that are known.
absl::StatusOr<Version> VersionOf(std::string_view data_path);
// For example, the path of "Statistics.db". Requires IsDataFile(data_path).
std::string ComponentPath(std::string_view data_path, std::string_view component);

std::string ParentOfPath(const std::string& path);
bool IsSourceSystemKeyspace(std::string_view name);

}  // namespace tholos::migrate
