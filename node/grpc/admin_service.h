// tholos.v1.Admin: what the `tholos` tool asks of a node.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "node/driver_door.h"
#include "node/grpc/logins.h"
#include "node/log.h"
#include "node/node.h"

namespace tholos::node {

class ClientPort;
class RelayedCalls;

struct AdminServiceDeps {
  base::Executor& executor;
  const base::Clock& clock;
  Node& node;
  ProcessLog& log;
  DriverDoor& drivers;
  Logins& logins;
  RelayedCalls& relayed;
  // Settings that would keep strangers out, of a node that others reach (config.h: WhatIsOpen).
  std::vector<std::string> open;
  // Ends the service of gRPC clients; blocks. The server's own.
  std::function<void()> stop_clients = nullptr;
};

// Adds the methods of the service, which the port then keeps alive.
void AddAdminService(ClientPort& port, AdminServiceDeps deps);

}  // namespace tholos::node
