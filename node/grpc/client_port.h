// A port of the gRPC server. The node accepts the connections and hands them to gRPC, because
// gRPC's own listener lets clients take all file descriptors, and stops for good when none is left.
#pragma once

#include <grpcpp/server_builder.h>

#include <memory>
#include <vector>

#include "base/async/loop.h"
#include "base/async/task.h"
#include "node/grpc/uploads.h"
#include "rpc/grpc_address.h"

namespace tholos::node {

// The constructor and the destructor block, so they must not run on a loop.
class ClientPort {
 public:
  // The local socket is for the operator, who may use descriptors that clients may not.
  enum class Kind : uint8_t { kTcp, kLocal };
  // Takes the listening sockets and watches them on `loop`. The server of `acceptor` must be running,
  // and must outlive this.
  ClientPort(std::vector<int> sockets, base::Loop& loop,
             std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor,
             Uploads& uploads, Kind kind = Kind::kTcp);
  ~ClientPort();
  ClientPort(const ClientPort&) = delete;
  ClientPort& operator=(const ClientPort&) = delete;

 private:
  // Replaces the watched sockets. It runs on the loop.
  base::Task<void> Watch(std::vector<int> sockets);
  void Accept(int listener, int fd);

  base::Loop& loop_;
  Uploads& uploads_;
  const Kind kind_;
  const std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor_;
  std::vector<std::unique_ptr<rpc::Listener>> listeners_;
};

}  // namespace tholos::node
