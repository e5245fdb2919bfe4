// Sockets that listen.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "base/endpoint.h"

namespace tholos::node {

// A socket that listens on `endpoint` and does not block; the caller closes it. `shared`: others of
// this process listen there, too, and each gets some of the connections. The error's message is
// the reason alone: "Address already in use", "the host is no IP address".
absl::StatusOr<int> Listen(const base::Endpoint& endpoint, bool shared);
// The same for a Unix socket that only this user can open. It replaces a file that is there, so the
// caller must have locked the directory. The path must fit a socket address.
absl::StatusOr<int> ListenOnPath(const std::string& path);

}  // namespace tholos::node
