// One Session stream. It reads messages of calls, and answers them in any order. A response has all answers that are ready when the
// connection takes it.
#pragma once

#include <memory>

#include "node/grpc/client_call.h"

namespace tholos::node {

// The calls run on the shard that the client asks for, and else on that of the connection.
std::shared_ptr<ClientCall> StartSession(const CallStart& start);

}  // namespace tholos::node
