// The options of a node's parts, as they follow from the node's own.
#pragma once

#include "cluster/membership.h"
#include "node/node_options.h"
#include "storage/engine.h"

namespace tholos::node {

// The address for peers and the master keys are left to the caller.
cluster::MembershipOptions MembershipOptionsOf(const NodeOptions& node);
storage::EngineOptions EngineOptionsOf(const NodeOptions& node);

}  // namespace tholos::node
