// What the cluster knows of one node: everything that gossip spreads.
//
// Only the node itself writes its state. A state has a generation, which grows with every start of
// the node, and within it one counter of versions for its heartbeat and for all its values:
//
//     generation 1700000000   heartbeat 17     INTERNODE@2 "10.0.0.1:7000"   LOAD@16 "4096"
//
// So "generation, largest version" tells two nodes which of them knows more, and a value is newer
// exactly if its version is larger. The clock plays no part: a generation is the wall clock's
// seconds at the start, but at least one more than the one before, which is kept on disk
// (cluster/local_node.h).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/status/statusor.h"
#include "ring/cluster_state.h"

namespace tholos::gossip {

using ring::NodeId;

// What a value says. The number is on the wire: never reuse one (1 to 4, 6, 8, 9 and 11 were the first
// release's: what they said is in the metadata log). Keys that this release does not know are kept and
// passed on.
enum class StateKey : uint8_t {
  kInternode = 5,  // "host:port" where it listens for other nodes in this life
  kLoad = 7,       // bytes of its tables, decimal
  kShutdown = 10,  // "1": it is stopping in good order, do not wait for it
  kServing = 12,   // "1": the doors for clients are open
  kEpoch = 13,     // of the metadata that are in force there, decimal
  kMoving =
      14,  // how far it is with what it fetches while the ring changes (cluster/ring_progress.h)
  kRepair = 15,  // cluster/repair_notice.h
  kDisk = 16,    // cluster/disk_notice.h
  kHealth = 17,  // health_notice.h
};
std::string_view StateKeyName(StateKey key);  // "INTERNODE", ...; "?" for one not known here

// Bounds that every received state is held to.
inline constexpr size_t kEndpointsMax = 1024;
inline constexpr size_t kValuesMax = 32;
inline constexpr size_t kValueBytesMax = 16 << 10;
inline constexpr size_t kEndpointBytesMax = 32 << 10;  // all values of a node

struct VersionedValue {
  uint64_t version = 0;
  std::string value;
  friend bool operator==(const VersionedValue&, const VersionedValue&) = default;
};

struct EndpointState {
  int64_t generation = 0;
  uint64_t heartbeat = 0;  // its version
  absl::btree_map<StateKey, VersionedValue> values;

  uint64_t MaxVersion() const;
  // Empty if there is none.
  std::string_view Get(StateKey key) const;
  size_t Bytes() const;  // of all values
  bool IsShutdown() const { return !Get(StateKey::kShutdown).empty(); }
  friend bool operator==(const EndpointState&, const EndpointState&) = default;
};

}  // namespace tholos::gossip
