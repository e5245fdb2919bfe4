// The calls of tholos.v1.Admin about repair. On shard 0; the messages outlive them.
#pragma once

#include "absl/status/status.h"
#include "base/async/task.h"
#include "node/node.h"

namespace tholos::v1 {
class GetRepairStatusResponse;
class ListRepairNeedsResponse;
class RepairNeed;
class RepairRangeRequest;
class RepairRangeResponse;
class ScrubRequest;
class ScrubResponse;
class SetRepairRequest;
class StreamLimits;
}  // namespace tholos::v1

namespace tholos::node {

base::Task<absl::Status> FillRepairNeeds(Node& node, v1::ListRepairNeedsResponse& response);
base::Task<absl::Status> RunClearRepairNeed(Node& node, const v1::RepairNeed& request);
base::Task<absl::Status> RunRepairRange(Node& node, const v1::RepairRangeRequest& request,
                                        v1::RepairRangeResponse& response);
base::Task<absl::Status> FillRepairStatus(Node& node, v1::GetRepairStatusResponse& response);
base::Task<absl::Status> RunSetStreamLimits(Node& node, const v1::StreamLimits& request,
                                            v1::StreamLimits& response);
base::Task<absl::Status> RunSetRepair(Node& node, const v1::SetRepairRequest& request);
base::Task<absl::Status> RunScrub(Node& node, const v1::ScrubRequest& request,
                                  v1::ScrubResponse& response);

}  // namespace tholos::node
