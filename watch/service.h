// Watch: streams of the changes of a partition, a token range or a table (docs/internals/watch.md).
//
//   replicas                          the node that serves the stream
//   ChangeLog ─> Publisher ── keys ──> Hub ─> Follower ─> Backlog ─> PartitionRead ─> Stream::Next
//   table <──────────── a quorum read that includes a replica that reported the key ──┘
#pragma once

#include <memory>
#include <string>

#include "absl/time/time.h"
#include "base/async/task.h"
#include "watch/change.h"

namespace tholos::watch {

struct Context;

struct Request {
  std::string query;
  cql::QueryOptions options;
  // The stream ends if the role is dropped, although the client has not logged in.
  bool needs_role = false;
  std::string cursor;
  bool snapshot = false;
  absl::Duration heartbeat;    // Zero means five minutes, the maximum.
  bool standalone = false;     // The node is the whole cluster, so ONE is allowed.
  uint32_t row_bytes_max = 0;  // as in WatchRequest
};

// Confined to the shard that opened it. It must not outlive its node.
class Stream {
 public:
  virtual ~Stream() = default;
  // Returns when there are changes or a new cursor. The stream reads only during this call. Errors are final:
  //   kUnavailable        resume from the last cursor, on any node
  //   kOutOfRange         the logs no longer cover the cursor
  //   kPermissionDenied   SELECT was revoked, or the role may no longer log in
  //   kInvalidArgument    the table, its option `cdc` or a selected column is gone
  virtual base::Task<absl::StatusOr<Batch>> Next() = 0;
  // Makes Next return `why`, also if it is waiting.
  virtual void End(const absl::Status& why) = 0;
  virtual bool ended() const = 0;
};

class Service {
 public:
  virtual ~Service() = default;
  // On shard 0, before the transport starts.
  static std::unique_ptr<Service> Make(Context context);

  // On any shard. Errors are those of Stream::Next and of a SELECT.
  virtual base::Task<absl::StatusOr<std::unique_ptr<Stream>>> Open(Request request) = 0;
  // Ends all streams and refuses new ones. From any thread.
  virtual void EndStreams() = 0;

  // These three run on shard 0: about once a second, before the transport stops, and after that.
  virtual void Tick() = 0;
  virtual base::Task<void> StopPublishing() = 0;
  virtual base::Task<void> Stop() = 0;
};

}  // namespace tholos::watch
