// Detects SSTables that a copy has lost. Without their tombstones, deleted rows come back.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/file_system.h"

namespace tholos::migrate {

// Whether a file of this name shows that its directory has, or should have, an SSTable.
bool IsSignOfSSTable(std::string_view name);

// Returns an error for each file that `entries` lack, although manifest.json lists it or another
// component of its SSTable is there. A manifest that cannot be read is an error too.
base::Task<std::vector<absl::Status>> FindMissingFiles(base::FileSystem& fs, std::string directory,
                                                       std::vector<base::DirectoryEntry> entries);

}  // namespace tholos::migrate
