// The calls of tholos.v1.Admin about encryption and purges. On shard 0; the messages outlive them.
#pragma once

#include "absl/status/status.h"
#include "base/async/task.h"
#include "node/node.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::node {

base::Task<absl::Status> FillEncryption(Node& node, const v1::GetEncryptionRequest& request,
                                        v1::Encryption& response);
base::Task<absl::Status> RunReencrypt(Node& node, v1::Encryption& response);
base::Task<absl::Status> RunPurge(Node& node, const v1::PurgeRequest& request,
                                  v1::PurgeResponse& response);
base::Task<absl::Status> FillPurges(Node& node, const v1::ListPurgesRequest& request,
                                    v1::ListPurgesResponse& response);
base::Task<absl::Status> RunExportKeys(Node& node, bool through_socket,
                                       v1::ExportKeysResponse& response);
base::Task<absl::Status> RunAllowPlainNodes(Node& node);

}  // namespace tholos::node
