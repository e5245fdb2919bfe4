// The calls of the Admin service about restarts and upgrades. On shard 0.
#pragma once

#include "absl/status/status.h"
#include "base/async/task.h"
#include "node/health/health.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::node {

// Adds each node's own verdict to a response that lists the nodes.
base::Task<void> FillReadiness(Health& health, v1::GetStatusResponse& response);
base::Task<absl::Status> FillStopCheck(Health& health, const v1::GetStopCheckRequest& request,
                                       v1::StopCheck& response);
base::Task<absl::Status> RunReserveStop(Health& health, const v1::ReserveStopRequest& request,
                                        v1::StopCheck& response);
void FillRestartState(const Health& health, const ring::NodeId& id, v1::NodeStatus& status);
base::Task<absl::Status> FillUpgrade(Health& health, v1::Upgrade& response);
base::Task<absl::Status> RunHoldUpgrade(Health& health, v1::Upgrade& response);
base::Task<absl::Status> RunFinalizeUpgrade(Health& health, v1::Upgrade& response);

}  // namespace tholos::node
