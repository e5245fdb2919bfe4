// Options of hinted handoff.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/time/time.h"
#include "base/tunable.h"

namespace tholos::coordinator {

struct HintOptions {
  std::string directory;
  // Hints on disk for one node. Beyond it, and beyond a quarter of `disk_room`, new ones are dropped.
  uint64_t target_bytes_max = 512 << 20;
  // The bytes that new data may still take on this node's disk. It is called on any shard, and may be null.
  std::function<uint64_t()> disk_room = nullptr;
  // Hints on their way to disk, for all nodes. Beyond it new ones are dropped.
  uint64_t pending_bytes_max = 32 << 20;
  // Older hints are dropped: a node that was away longer needs repair.
  base::Tunable<absl::Duration> age_max = absl::Hours(3);
  // A file is closed when it has this size or this age.
  uint64_t file_bytes = 8 << 20;
  absl::Duration file_time = absl::Minutes(10);
  // How often nodes that have come back are looked for.
  absl::Duration replay_interval = absl::Seconds(1);
  // To one node.
  base::Tunable<uint64_t> replay_bytes_per_second = 8 << 20;
  // To all nodes together.
  uint64_t replay_bytes_per_second_total = 32 << 20;
  // While the node is busy with requests, a batch of hints waits for so long at most.
  absl::Duration replay_yield_max = absl::Seconds(1);
  // How long a node may take for a hint; after a failure it is left alone for as long.
  absl::Duration delivery_time_max = absl::Seconds(5);
  base::Tunable<bool> stores = true;
  base::Tunable<bool> delivers = true;  // A node that leaves the ring always does.
};

}  // namespace tholos::coordinator
