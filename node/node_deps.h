// The five interfaces, the metrics and the log that a node and its parts work with.
#pragma once

#include "base/clock.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/random.h"
#include "rpc/transport.h"

namespace tholos::node {

// NOLINTNEXTLINE(bugprone-forward-declaration-namespace): the simulator has another.
struct NodeOptions;  // node/node_options.h

// All outlive the node.
struct NodeDeps {
  const base::Clock& clock;
  base::Random& random;
  base::Executor& executor;
  base::FileSystem& fs;
  rpc::Transport& transport;  // not started; listens at its self()
  base::Metrics& metrics;
  base::Log& log;
};

}  // namespace tholos::node
