// What a node of the first release (commit 04d0da0) left in its data directory. It had no metadata log:
// the schema was in schema.bin, the other nodes in peers.bin, and gossip carried both. Read once, when the
// node is upgraded; removed when the cluster's log has all of it.
//
//   schema.bin = sealed_file.h, magic "THOLSCHM", version 1, body: data::Schema::Encode
//   peers.bin  = sealed_file.h, magic "THOLPEER", version 1, body:
//     varint count, then for each node: host id (16 bytes), varint count of values, then for each
//     value: key (1 byte), value (varint length, bytes)
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "cluster/metadata.h"

namespace tholos::cluster {

// The cluster as that node knew it, without itself, as metadata of epoch 0. Empty where there are no such
// files. kDataLoss names the file that is damaged.
base::Task<absl::StatusOr<Metadata>> LoadFirstRelease(base::FileSystem& fs, std::string directory);
base::Task<absl::Status> RemoveFirstRelease(base::FileSystem& fs, std::string directory);

// The body of peers.bin.
absl::StatusOr<std::map<ring::NodeId, Member>> DecodePeers(std::string_view body);

}  // namespace tholos::cluster
