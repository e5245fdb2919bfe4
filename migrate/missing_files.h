// Detects SSTables that a copy has lost. Without their tombstones, deleted rows come back.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/file_system.h"

namespace tholos::migrate {

// Whether a file of this name shows that its directory has, or should have, an SSTable.
bool IsSignOfSSTable(std::string_view name);

// Returns an error for each file that `entries` lack, although manifest.json lists it or another
// component of its SSTable is there. A manifest that cannot be read is an error too.
//
// A node with several data directories writes one manifest. `elsewhere` has the names of the snapshot's files in
// directories without one, and loses those that this manifest claims.
base::Task<std::vector<absl::Status>> FindMissingFiles(base::FileSystem& fs, std::string directory,
                                                       std::vector<base::DirectoryEntry> entries,
                                                       std::multiset<std::string>* elsewhere);

}  // namespace tholos::migrate
