// The calls of tholos.v1.Admin that change the ring. On shard 0; the messages outlive them.
#pragma once

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "node/node.h"

namespace tholos::v1 {
class ChangeRingRequest;
class ChangeRingResponse;
class CleanupResponse;
class GetRingChangeResponse;
}  // namespace tholos::v1

namespace tholos::cluster {
struct Metadata;
}

namespace tholos::node {

base::Task<absl::Status> RunChangeRing(Node& node, const base::Clock& clock,
                                       const v1::ChangeRingRequest& request,
                                       v1::ChangeRingResponse& response);
base::Task<absl::Status> FillRingChange(Node& node, v1::GetRingChangeResponse& response);
base::Task<absl::Status> RunCleanup(Node& node, data::TableId table, v1::CleanupResponse& response);

// As operators see it. A node whose tokens are shifted to even out the ring is NORMAL: scripts wait for that.
std::string_view StateOf(const cluster::Metadata& now, const ring::NodeInfo& node);

}  // namespace tholos::node
