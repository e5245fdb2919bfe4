#include "node/grpc/metadata_calls.h"

#include "base/errors.h"
#include "base/status_macros.h"
#include "cluster/follower.h"
#include "cluster/metadata_log.h"
#include "proto/tholos/v1/admin.pb.h"
#include "ring/features.h"

namespace tholos::node {

base::Task<absl::Status> FillMetadataLog(ClusterMember& node,
                                         v1::GetMetadataLogResponse& response) {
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

base::Task<absl::Status> RunTakeOverMetadataLog(ClusterMember& node,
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

base::Task<absl::Status> FillLogins(ClusterMember& node, v1::Logins& response) {
  const cluster::Metadata::Ptr metadata = node.metadata().metadata();
  response.set_recorded(feature::kRoles.IsOnAt(metadata->FormatLevel()));
  for (const auto& [id, member] : metadata->members) {
    v1::Logins::Node* const shown = response.add_nodes();
    shown->set_address(member.node.internode.ToString());
    shown->set_passwords(metadata->AccessOf(id) >= cluster::Access::kPasswords);
    shown->set_permissions(metadata->AccessOf(id) >= cluster::Access::kPermissions);
  }
  co_return absl::OkStatus();
}

// A node that has missed the entry fetches it at its start.
base::Task<absl::Status> RunOpenLogins(ClusterMember& node, const v1::OpenLoginsRequest& request,
                                       v1::Logins& response) {
  const base::Deadline deadline = base::Loop::Current().clock().Now() + absl::Seconds(5);
  const cluster::SetAccess lower{
      request.without_passwords() ? cluster::Access::kOpen : cluster::Access::kPasswords, {}};
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t epoch,
                             co_await node.metadata().Propose(lower, deadline));
  co_await node.follower().TellAll(epoch, deadline);
  co_return co_await FillLogins(node, response);
}

}  // namespace tholos::node
