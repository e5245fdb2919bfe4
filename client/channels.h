// The gRPC channels of a client, and where they end.
//
// Whoever drops the last channel of a process joins gRPC's callback threads: on one of those it
// would join itself. References to a channel end wherever the last call that used it ends, on such
// threads as well; so a stub that nobody uses any more comes back here, with its channel, and is
// destroyed by Bury or Close, on a thread of the client's own or of its user's.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "client/login.h"
#include "proto/tholos/v1/tholos.grpc.pb.h"

namespace tholos::client {

// Thread-safe.
class Channels {
 public:
  explicit Channels(Login login = {}) : login_(std::move(login)), yard_(std::make_shared<Yard>()) {
    if (login_.pin == nullptr) login_.pin = std::make_shared<ClusterPin>();
  }
  ~Channels() { Close(); }

  // The stub keeps the channel alive.
  struct Link {
    std::shared_ptr<tholos::v1::Tholos::Stub> stub;
    grpc::Channel* channel = nullptr;
    // It is false again after GOAWAY.
    bool is_connected() const;
  };
  // On a channel of its own. Does not connect yet.
  // After a failed connection, the channel tries again after `first_pause`, and then ever less often, but at least once a second.
  Link OpenLink(const std::string& address, absl::Duration first_pause = absl::Milliseconds(50));
  std::shared_ptr<tholos::v1::Tholos::Stub> Open(const std::string& address) {
    return OpenLink(address).stub;
  }
  // An id or a name. It applies to the next calls of open channels too.
  void SetCluster(std::string cluster) { login_.pin->Set(std::move(cluster)); }
  const Login& login() const { return login_; }
  // Destroys what came back. Not on a thread of gRPC's, as Close.
  void Bury();
  // The same, when everything has come back.
  void Close();

 private:
  using Stub = tholos::v1::Tholos::Stub;
  std::shared_ptr<Stub> Keep(const std::shared_ptr<grpc::Channel>& channel);

  struct Yard {
    std::mutex mutex;
    std::condition_variable changed;
    size_t out = 0;
    std::vector<std::unique_ptr<Stub>> back;
  };
  Login login_;
  const std::shared_ptr<Yard> yard_;
};

}  // namespace tholos::client
