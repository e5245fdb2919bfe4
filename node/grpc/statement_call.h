// The calls that have one request: Prepare, Execute, Batch and Query.
#pragma once

#include <memory>

#include "node/grpc/statement.h"
#include "node/grpc/stream_call.h"

namespace tholos::node {

// A call with one response.
std::shared_ptr<ClientCall> StartUnaryCall(RequestKind kind, const CallStart& start);

// A Query writes a page, waits until the connection has taken it, and only then reads the next. So a slow client holds one page.
base::Task<absl::Status> ServeQuery(StreamCall& call);

}  // namespace tholos::node
