// The messages between a node that serves streams and a replica. Decoders return kDataLoss for malformed bytes.
//
//   POLL_CHANGES    A stream reads a page of the log. At its end, that subscribes it for one notification.
//   AWAIT_CHANGES   One long poll, the *channel*, carries the notifications of all streams of a shard.
//
// An idle stream thus sends nothing. If a channel breaks, all its streams poll again.
#pragma once

#include <string>
#include <vector>

#include "watch/cursor.h"

namespace tholos::watch {

struct PollRequest {
  uint64_t channel = 0;
  uint64_t stream = 0;
  uint64_t serial =
      0;  // It grows with each poll on the channel, which exposes late and repeated ones.
  data::TableId table;
  sstable::TokenInterval tokens;
  ReadFrom from;
  uint64_t ring_epoch = 0;
  // The page ends with the entry that exceeds this, by Backlog::BytesOf. Nodes of 0.6 neither send nor heed it.
  uint64_t bytes_max = UINT64_MAX;

  std::string Encode() const;
  static absl::StatusOr<PollRequest> Decode(std::string_view bytes);
};

struct PollResponse {
  uint64_t epoch = 0;
  storage::ChangePosition next;
  uint64_t ring_start = 0;  // Entries before this offset are older than any running ring change.
  bool more = false;        // If false, the stream is subscribed from `next` on.
  bool skipped = false;     // The log does not have the position, and `next` is its end.
  bool restoring = false;   // The node has lost data of these tokens, and serves no reads of them.
  std::string entries;      // for each its offset (varint) and its bytes (storage/changes/entry.h)

  std::string Encode() const;
  static absl::StatusOr<PollResponse> Decode(std::string_view bytes);
};

struct AwaitRequest {
  uint64_t channel = 0;
  bool open = false;             // The first request of a channel is answered at once.
  uint64_t received = 0;         // the number of notifications so far
  std::vector<uint64_t> closed;  // streams

  std::string Encode() const;
  static absl::StatusOr<AwaitRequest> Decode(std::string_view bytes);
};

struct AwaitResponse {
  std::vector<uint64_t> notified;  // streams

  std::string Encode() const;
  static absl::StatusOr<AwaitResponse> Decode(std::string_view bytes);
};

// A replica answers an AwaitRequest after this time at the latest.
inline constexpr absl::Duration kAwaitTime = absl::Seconds(2);

}  // namespace tholos::watch
