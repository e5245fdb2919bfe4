// What a replicated log consists of: values without behaviour.
//
//     index    1     2     3     4     5     6     7
//            ┌─────┬─────┬─────┬─────┬─────┬─────┬─────┐
//     term   │  1  │  1  │  1  │  3  │  3  │  3  │  4  │
//            └─────┴─────┴─────┴─────┴─────┴─────┴─────┘
//            └─ snapshot ─┘           ^ commit      ^ last
//
// Two logs that have an entry of the same index and term are the same up to there. An entry is
// committed once a majority of the voters has it on disk; it then stays where it is, on every node.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "ring/placement.h"

namespace tholos::cluster::raft {

using NodeId = ring::NodeId;
// Which log: nodes of another one are not listened to. Nil: there is no log yet.
using LogId = base::Uuid;

// An entry's bytes; what is sent to a peer at once beyond that is cut between entries.
inline constexpr size_t kEntryBytesMax = 16 << 20;
inline constexpr size_t kVotersMax = 15;
inline constexpr uint64_t kSnapshotBytesMax = uint64_t{1} << 30;
// Never reached: what claims to be beyond is refused, so that counting up is safe.
inline constexpr uint64_t kTermMax = uint64_t{1} << 62;

enum class EntryKind : uint8_t {
  kData = 0,    // what was proposed
  kBegin = 1,   // a leader's first: what older terms left is committed with it
  kVoters = 2,  // the voters from this entry on, whether it is committed or not
};

struct Entry {
  uint64_t index = 0;  // from 1
  uint64_t term = 0;
  EntryKind kind = EntryKind::kData;
  std::string data;  // kVoters: 16 bytes each
  friend bool operator==(const Entry&, const Entry&) = default;
};
// Shared between the log, the store and messages: an entry never changes.
using EntryPtr = std::shared_ptr<const Entry>;

// The place of an entry. In the order of "which log is newer": by term, then by index.
struct Position {
  uint64_t term = 0;
  uint64_t index = 0;
  friend auto operator<=>(const Position&, const Position&) = default;
};

// What a node must not forget.
struct HardState {
  LogId log;
  // The voters of the empty log, given from outside and the same on every node.
  std::vector<NodeId> first_voters;
  uint64_t term = 0;
  NodeId vote;  // in this term; nil: none
  uint64_t commit = 0;
  friend bool operator==(const HardState&, const HardState&) = default;
};

// What a snapshot stands for: all entries up to `last`.
struct SnapshotInfo {
  Position last;
  std::vector<NodeId> voters;  // as of there
  friend bool operator==(const SnapshotInfo&, const SnapshotInfo&) = default;
};

// What is to be written, synced once and then reported by Raft::Written.
struct Batch {
  HardState state;
  // Take the place of all from the first one's index on.
  std::vector<EntryPtr> entries;
  // The log begins anew behind a snapshot that others made; it has to be durable before.
  bool restart = false;
  SnapshotInfo start;
};

std::string EncodeVoters(const std::vector<NodeId>& voters);
// `data` comes from an entry that lists voters. Only whole ids are decoded.
std::vector<NodeId> DecodeVoters(std::string_view data);

}  // namespace tholos::cluster::raft
