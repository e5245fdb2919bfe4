#include "node/grpc/metadata_calls.h"

#include "base/errors.h"
#include "base/status_macros.h"
#include "cluster/metadata_log.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::node {

base::Task<absl::Status> FillMetadataLog(Node& node, v1::GetMetadataLogResponse& response) {
  const cluster::raft::ReplicatedLog& log = node.metadata().log();
  const ring::ClusterState::Ptr state = node.cluster();
  response.set_epoch(state->epoch());
  for (const ring::NodeId& id : log.voters()) {
    v1::GetMetadataLogResponse::Voter* voter = response.add_voters();
    voter->set_host_id(id.ToString());
    if (const ring::NodeInfo* info = state->Find(id); info != nullptr) {
      voter->set_address(info->internode.ToString());
    }
    voter->set_up(id == node.id() || node.liveness().IsAlive(id));
    voter->set_leads(log.leader() == id);
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> RunTakeOverMetadataLog(Node& node,
                                                const v1::TakeOverMetadataLogRequest& request,
                                                v1::GetMetadataLogResponse& response) {
  if (!request.voters_are_lost()) {
    co_return base::InvalidRequest(
        "the request must say that the voters are lost: if they came back with their data, they "
        "would form a second cluster on the old log");
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await node.metadata().log().TakeOverAlone());
  co_return co_await FillMetadataLog(node, response);
}

}  // namespace tholos::node
