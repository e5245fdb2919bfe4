// What disk space is wanted for. As the disk fills, the last of these is refused first (disk_space.h).
#pragma once

#include <cstdint>
#include <string_view>

namespace tholos::storage {

enum class DiskUse : uint8_t {
  kState,  // the node's own files and tables, manifests and the commit log
  kFlush,  // what admitted writes cause: SSTables, index files and change logs
  kCompaction,
  kDeletion,  // a write that has nothing but tombstones
  kStream,
  kReadRepair,
  kCoordination,  // Paxos state and the batchlog, for deletes and SERIAL reads
  kData,          // writes, repair, restores and new indexes
  kHint,
};

// Whether the encoded mutation has nothing but tombstones.
bool OnlyDeletes(std::string_view mutation);

}  // namespace tholos::storage
