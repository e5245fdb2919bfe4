// The gRPC server for clients: tholos.v1.Tholos, tholos.v1.Admin, health checking and reflection.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/endpoint.h"
#include "node/grpc/admin_service.h"
#include "node/grpc/client_service.h"
#include "rpc/tls/tls.h"

namespace tholos::node {

// Not for a loop's thread: starting and stopping block.
class ClientServer {
 public:
  struct Options {
    base::Endpoint listen;
    ClientServiceOptions client;
    // TLS, if `certificate` is not empty. The files are read again within seconds when they change.
    rpc::TlsFiles tls = {};
    rpc::PeerCertificate certificates = rpc::PeerCertificate::kNotAsked;
    // A socket in the file system for whoever owns the node's files; empty: none.
    std::string socket = {};
  };
  // kFailedPrecondition names the address if it cannot be listened on.
  static absl::StatusOr<std::unique_ptr<ClientServer>> Start(Options options,
                                                             ClientServiceDeps client,
                                                             AdminServiceDeps admin,
                                                             base::Metrics& metrics);
  // Reports itself unhealthy, and gives connected clients a second to notice. Then it takes no new calls, and ends those that are
  // left after a few seconds.
  ~ClientServer();
  // Gives up that second. It is for a node that must not acknowledge further writes.
  void SkipNotice();
  // For gRPC's health checks. It has no effect once the node drains or stops.
  void ReportHealthy(bool healthy);

 private:
  class Impl;
  explicit ClientServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace tholos::node
