// The calls of tholos.v1.Admin about the metadata log. On shard 0; the messages outlive them.
#pragma once

#include "absl/status/status.h"
#include "base/async/task.h"
#include "node/cluster_member.h"

namespace tholos::v1 {
class GetMetadataLogResponse;
class Logins;
class OpenLoginsRequest;
class TakeOverMetadataLogRequest;
}  // namespace tholos::v1

namespace tholos::node {

base::Task<absl::Status> FillMetadataLog(ClusterMember& node, v1::GetMetadataLogResponse& response);
base::Task<absl::Status> RunTakeOverMetadataLog(ClusterMember& node,
                                                const v1::TakeOverMetadataLogRequest& request,
                                                v1::GetMetadataLogResponse& response);
base::Task<absl::Status> FillLogins(ClusterMember& node, v1::Logins& response);
base::Task<absl::Status> RunOpenLogins(ClusterMember& node, const v1::OpenLoginsRequest& request,
                                       v1::Logins& response);

}  // namespace tholos::node
