// What a node reports to its peers about its disk, as the gossip value kDisk.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "ring/cluster_state.h"

namespace tholos::gossip {
class GossipState;
}

namespace tholos::cluster {

struct DiskNotice {
  bool full = false;               // It refuses new data.
  uint64_t room_bytes = 0;         // for new data
  uint64_t reclaimable_bytes = 0;  // by compaction, estimated
  uint64_t snapshot_bytes =
      0;  // of the files that snapshots link; measured while the disk is short
  uint64_t spare_bytes =
      0;  // A full node still takes streams of this size, such as those of system tables.

  // The fields as decimal numbers, with spaces between them.
  std::string Encode() const;
  // Nothing for a node that is unknown or runs an earlier release.
  static std::optional<DiskNotice> Of(const gossip::GossipState& gossip, const ring::NodeId& node);
};

// kFailedPrecondition with the figures of the nodes that lack room for their bytes. A node without a notice passes.
absl::Status CheckRoom(const gossip::GossipState& gossip,
                       const std::map<ring::NodeId, uint64_t>& incoming_bytes);

}  // namespace tholos::cluster
