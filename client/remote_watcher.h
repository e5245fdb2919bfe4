// A watch over gRPC. It has a connection of its own, and resumes on another node when that fails.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/login.h"
#include "client/watch.h"

namespace tholos::client {

// Tries the gRPC targets in their order, and returns when the watch has its starting position. `statement` must
// have its keyspace, consistency and timeout set. `on_interruption` gets the error after which a stream is resumed.
absl::StatusOr<std::unique_ptr<Watcher>> WatchRemotely(
    std::vector<std::string> targets, Login login, Statement statement, WatchOptions options,
    std::function<void(const absl::Status&)> on_interruption = nullptr,
    std::string datacenter = "");

}  // namespace tholos::client
