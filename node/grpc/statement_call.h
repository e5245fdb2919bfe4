// The calls that have one request: Prepare, Execute, Batch and Query. They are served as streams, which look the same
// to a client, so that the node can refuse a request before all of it has arrived (uploads.h).
#pragma once

#include <grpcpp/support/server_callback.h>

#include "node/grpc/call_context.h"

namespace tholos::node {

// The values are the indexes of the methods in tholos.proto.
enum class StatementMethod : uint8_t { kPrepare, kExecute, kBatch, kQuery };

// The reactor deletes itself.
grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartStatement(
    CallContext& context, StatementMethod method, grpc::CallbackServerContext* call);

}  // namespace tholos::node
