// Who this node is: the file node.meta in its data directory, made at the first start and kept for
// ever.
//
//   node.meta = sealed_file.h, magic "THOLNODE", version 2 or 3, body:
//     cluster name   varint length, bytes
//     datacenter     varint length, bytes
//     rack           varint length, bytes
//     host id        16 bytes
//     generation     varint
//     tokens         varint count, then 8 bytes little-endian each; none before the node has joined
//
// Version 1 has the same body. It is of the first release, whose schema and peers were in files of their
// own (first_release.h), and stays until the cluster's metadata log has them.
//
// The generation is counted up, durably, before anything is sent in a new life of the node: so
// peers always see the new life as newer, also when the clock was set back. It is the wall clock's
// seconds, or one more than the last if that is more.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "base/random.h"
#include "ring/cluster_state.h"

namespace tholos::cluster {

// Where nodes stand that are not told.
inline constexpr std::string_view kDatacenterDefault = "datacenter1";
inline constexpr std::string_view kRackDefault = "rack1";

// Replicas are placed by it, so it stays for ever. The configuration may leave datacenter and rack
// empty.
struct Place {
  std::string cluster_name;
  std::string datacenter;
  std::string rack;
  friend bool operator==(const Place&, const Place&) = default;
};

struct LocalNode {
  Place place;
  ring::NodeId id;
  int64_t generation = 0;
  std::vector<data::Token> tokens;
  bool of_first_release = false;  // what it knows of the cluster is not in the metadata log yet
  bool unsaved = false;  // the disk is full: its generation is to be written as soon as it can be
  friend bool operator==(const LocalNode&, const LocalNode&) = default;
};

std::string EncodeLocalNode(const LocalNode& node);
absl::StatusOr<LocalNode> DecodeLocalNode(std::string_view body);

// Begins a new life of the node in `directory` (made if missing). When it returns, the id and the
// generation are durable. A datacenter or rack that `place` leaves open is the one where the node
// has joined, or the default. Errors: kFailedPrecondition if the directory belongs to a cluster of
// another name, or to a node that has joined in another datacenter or rack (both are named);
// kDataLoss if node.meta is damaged, or missing although other files of this module are there: a
// node that forgot its id must not answer for its data.
base::Task<absl::StatusOr<LocalNode>> OpenLocalNode(base::FileSystem& fs, std::string directory,
                                                    Place place, base::Random& random,
                                                    int64_t wall_seconds);
// The error that OpenLocalNode would give for this place. It changes nothing.
base::Task<absl::Status> CheckPlaceOfStart(base::FileSystem& fs, std::string directory,
                                           Place place);
// Changes nothing. Returns nothing before the first start.
base::Task<absl::StatusOr<std::optional<LocalNode>>> ReadLocalNode(base::FileSystem& fs,
                                                                   std::string directory);
// The file's version keeps releases that lack `format_level` from starting, and no later save lowers it.
base::Task<absl::Status> SaveLocalNode(base::FileSystem& fs, std::string directory, LocalNode node,
                                       uint32_t format_level = 0);

}  // namespace tholos::cluster
