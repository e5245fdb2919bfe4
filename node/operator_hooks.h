// Connects a node to the functions of NodeOptions by which an operator reaches it through another node.
#pragma once

#include "base/async/scope.h"
#include "node/node.h"

namespace tholos::node {

// On shard 0, when all parts are built and before the transport starts. The stored settings are in force when it returns.
// The arguments outlive the node's metadata log, or belong to the node.
base::Task<void> AttachOperatorHooks(Node& node, const NodeOptions& options, const NodeDeps& deps,
                                     base::Scope& scope);

}  // namespace tholos::node
