// The calls Watch and WatchMany. Each stays on one shard. A watch reads on when gRPC has taken its last response.
#pragma once

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include "node/grpc/call_context.h"

namespace tholos::node {

using WatchReactor = grpc::ServerWriteReactor<tholos::v1::WatchResponse>;
using WatchManyReactor =
    grpc::ServerBidiReactor<tholos::v1::WatchManyRequest, tholos::v1::WatchManyResponse>;

// The reactors delete themselves.
WatchReactor* StartWatch(CallContext& context, const tholos::v1::WatchRequest& request,
                         grpc::CallbackServerContext* call);
WatchManyReactor* StartWatchMany(CallContext& context, grpc::CallbackServerContext* call);

}  // namespace tholos::node
