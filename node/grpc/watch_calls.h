// The calls Watch and WatchMany. Each stays on one shard. A watch reads on when the connection has taken its last response.
#pragma once

#include "node/grpc/stream_call.h"

namespace tholos::node {

base::Task<absl::Status> ServeWatch(StreamCall& call);
base::Task<absl::Status> ServeWatchMany(StreamCall& call);

}  // namespace tholos::node
