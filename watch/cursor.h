// Cursor: all that a stream needs to resume on another node. It holds no time, so no clock can cause a gap.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "replica/token_set.h"
#include "ring/cluster_state.h"
#include "storage/changes/log_state.h"

namespace tholos::watch {

using replica::TokenSet;
using TokensByNode = std::map<ring::NodeId, TokenSet>;

// Where reading one node's log goes on.
struct ReadFrom {
  enum class Kind : uint8_t {
    kPosition,
    kEnd,        // The node has not responded since the stream started.
    kRingEpoch,  // The node was no replica at Cursor::ring_epoch. Its log counts from then on.
  };
  Kind kind = Kind::kEnd;
  storage::ChangePosition position;
  friend bool operator==(const ReadFrom&, const ReadFrom&) = default;
};
void PutReadFrom(std::string* out, const ReadFrom& from);
ReadFrom TakeReadFrom(base::Reader* in);

// How a node got data that its log has no entries for (coverage.h).
struct Origin {
  uint64_t epoch = 0;  // of the streaming; 0 without a source
  ring::NodeId node;
  ring::NodeId source;  // nil if it is not known
  friend auto operator<=>(const Origin&, const Origin&) = default;
};
using UnloggedData = std::map<Origin, TokenSet>;

struct Cursor {
  // As `table_version`, it matches no table, so a stream that resumes here begins with a reset.
  static constexpr uint64_t kResetPending = 0;

  uint64_t subject = 0;        // a hash of the table's name and of the watched tokens
  uint64_t table_version = 0;  // a hash of its storage generation and its dropped columns
  uint64_t epoch = 0;          // A node must have reached it to serve the cursor.
  uint64_t ring_epoch = 0;     // `logs` has all replicas of this ring.
  std::map<ring::NodeId, ReadFrom> logs;
  UnloggedData unlogged;
  bool late_start =
      false;  // Some of `unlogged` is of nodes that were down when the stream started.
  TokensByNode
      inexact;  // These may have writes that no quorum acknowledged and no followed log has.
  bool in_snapshot = false;
  std::optional<data::Position> snapshot_after;
  // A write was delivered that a ring change may undo. It is found again only in its reporters' logs.
  bool has_provisional = false;
  // Rows were read from one of several datacenters, which may have lacked writes that the cursor has passed.
  bool read_locally = false;
  // A write was delivered that no quorum of the logs has reported. If all replicas lose it, only its reporters' logs show a gap.
  bool ahead_of_quorum = false;
  // Writes up to here may have been delivered, although an earlier one holds the log's position back. The nodes are among `logs`.
  std::map<ring::NodeId, storage::ChangePosition> read_to;

  std::string Encode() const;
  // kInvalid (base/errors.h): these bytes are no cursor.
  static absl::StatusOr<Cursor> Decode(std::string_view bytes);
  friend bool operator==(const Cursor&, const Cursor&) = default;
};

}  // namespace tholos::watch
