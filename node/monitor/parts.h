// The parts of a node that the monitor looks at. They outlive it.
#pragma once

#include <atomic>
#include <functional>

#include "storage/engine.h"

namespace tholos::backup {
class Service;
}

namespace tholos::cluster {
class RingMover;
}

namespace tholos::cql::auth {
class Roles;
}

namespace tholos::repair {
class Service;
}

namespace tholos::node {
class Encryption;
struct Health;
}  // namespace tholos::node

namespace tholos::node::monitor {

class FailureLog;
class LoggedProblems;

struct Parts {
  storage::Engine& engine;
  storage::DiskBudget& disk;
  cluster::RingMover& ring;
  repair::Service& repair;
  backup::Service* backup;  // null: the node has no backups
  Health& health;
  Encryption& encryption;
  FailureLog& failures;
  const LoggedProblems& logged;
  const std::atomic<double>& trace_probability;
  std::function<cql::auth::Roles&()> roles;  // They are built later.
};

}  // namespace tholos::node::monitor
