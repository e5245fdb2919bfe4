// The options of backups, restores and automatic snapshots.
#pragma once

#include <cstdint>

#include "absl/time/time.h"

namespace tholos::backup {

class Stores;

struct Options {
  // It outlives the node. Null: the node has no backups, and takes no automatic snapshots.
  Stores* stores = nullptr;
  // How long the snapshot of a dropped, truncated or replaced table is kept. Zero: none is taken.
  absl::Duration auto_snapshot_ttl = absl::Hours(24);
  // Automatic snapshots and unshipped logs are given up to keep this much of the disk free.
  uint64_t free_bytes_min = uint64_t{1} << 30;
  // A job fails when a node or the store has kept it from making progress for this long.
  absl::Duration patience = absl::Minutes(15);
  // One piece of a bulk load is merged from about this many bytes of source files.
  uint64_t piece_bytes = 256 << 20;
  // Of a multipart upload and of a shipped log. S3 needs at least 5 MiB.
  uint64_t part_bytes = 16 << 20;
};

}  // namespace tholos::backup
