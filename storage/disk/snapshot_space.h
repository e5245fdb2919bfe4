// The disk space that hard links hold: those of snapshots, and of the tables' backups/ directories.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/file_system.h"

namespace tholos::storage {

// The path of one link for each generation that has any.
using LinkedSSTables = std::map<uint64_t, std::string>;
base::Task<absl::StatusOr<LinkedSSTables>> FindLinkedSSTables(base::FileSystem& fs,
                                                              std::string table_directory);

// Each file counts once.
struct SnapshotSpace {
  uint64_t own_bytes = 0;     // No table has these files any more.
  uint64_t shared_bytes = 0;  // A compaction of these files frees nothing.
};
// It covers all tables below the engine's directory, also the dropped ones.
base::Task<absl::StatusOr<SnapshotSpace>> MeasureSnapshots(base::FileSystem& fs, std::string root);

}  // namespace tholos::storage
