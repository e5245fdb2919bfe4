// Withdrawal: sends the clients away while the node has withdrawn (health/disk_judge.h), and lets them back afterwards. It also
// keeps gRPC's health service current.
#pragma once

#include <thread>

#include "absl/synchronization/notification.h"
#include "node/driver_door.h"
#include "node/grpc/server.h"

namespace tholos::node {

class Readiness;

// It has a thread, because closing the drivers' port blocks.
class Withdrawal {
 public:
  struct Deps {
    const ClusterMember& node;
    const Readiness& readiness;
    DriverDoor& drivers;
    ClientServer& server;
    base::Log& log;
  };
  explicit Withdrawal(Deps deps);
  Withdrawal(const Withdrawal&) = delete;
  ~Withdrawal();

 private:
  void Run();

  const Deps deps_;
  absl::Notification stopping_;
  std::thread thread_;  // last: it uses all others
};

}  // namespace tholos::node
