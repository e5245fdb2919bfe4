// How a node asks another one for what is committed (rpc::Verb::kLogFetch): entries, or a snapshot in
// pieces where they are gone. An exchange is a call, repeated until the asker has what it wants.
//
//     request   log, after, wanted, snapshot, offset
//     answer    log, first voters, leader, commit, then
//               0, entries                                    those behind `after`; or
//               1, term, index, voters, bytes, checksum,      a piece of a snapshot
//                  offset, piece
//
// Ids are 16 bytes, numbers varints; around it are version and checksum (message.h: Seal).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/raft/types.h"

namespace tholos::cluster::raft {

// This bounds the entries in an answer (a single entry may be larger), and a piece of a snapshot.
inline constexpr uint64_t kFetchBytesMax = 4 << 20;

struct FetchRequest {
  LogId log;            // nil: any
  uint64_t after = 0;   // the asker knows what is committed up to here
  uint64_t wanted = 0;  // the answer may wait until this is committed
  // The piece that is wanted: of the snapshot up to that entry. 0: none has been begun.
  uint64_t snapshot = 0;
  uint64_t offset = 0;
  friend bool operator==(const FetchRequest&, const FetchRequest&) = default;
};

struct SnapshotPiece {
  SnapshotInfo info;
  uint64_t bytes = 0;     // of the whole
  uint64_t checksum = 0;  // base::Checksum64 of the whole
  uint64_t offset = 0;
  std::string piece;
  friend bool operator==(const SnapshotPiece&, const SnapshotPiece&) = default;
};

struct FetchAnswer {
  LogId log;
  std::vector<NodeId> first_voters;
  NodeId leader;  // nil: not known
  uint64_t commit = 0;
  std::vector<EntryPtr> entries;  // committed
  std::optional<SnapshotPiece> snapshot;
};

std::string Encode(const FetchRequest& request);
std::string Encode(const FetchAnswer& answer);
// kDataLoss if malformed.
absl::StatusOr<FetchRequest> DecodeFetchRequest(std::string_view bytes);
absl::StatusOr<FetchAnswer> DecodeFetchAnswer(std::string_view bytes);

}  // namespace tholos::cluster::raft
