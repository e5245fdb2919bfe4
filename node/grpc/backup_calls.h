// The calls of tholos.v1.Admin about snapshots and backups. On shard 0; the messages outlive them.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "node/node.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::node {

base::Task<absl::Status> RunSnapshot(Node& node, const v1::SnapshotRequest& request,
                                     v1::SnapshotResponse& response);
base::Task<absl::Status> FillSnapshots(Node& node, v1::ListSnapshotsResponse& response);
base::Task<absl::Status> RunRemoveSnapshot(Node& node, const v1::RemoveSnapshotRequest& request);

base::Task<absl::Status> RunCreateBackup(Node& node, const v1::CreateBackupRequest& request,
                                         v1::BackupJob& response);
base::Task<absl::Status> RunRestoreTables(Node& node, const v1::RestoreTablesRequest& request,
                                          v1::BackupJob& response);
base::Task<absl::Status> RunSnapshotCluster(Node& node, const v1::SnapshotClusterRequest& request,
                                            v1::BackupJob& response);
base::Task<absl::Status> FillBackupJob(Node& node, const v1::GetBackupJobRequest& request,
                                       v1::BackupJob& response);
base::Task<absl::Status> RunUpload(Node& node, const v1::UploadRequest& request);
base::Task<absl::Status> RunCancelBackupJobs(Node& node);
base::Task<absl::Status> RunSetBackupSchedule(Node& node, const v1::BackupSchedule& request,
                                              v1::BackupSchedule& response);
base::Task<absl::Status> FillBackupStatus(Node& node, v1::GetBackupStatusResponse& response);

// Any request as text. A location that is not valid is left out, because it may be a URL with credentials.
std::string DescribeWithoutSecrets(const google::protobuf::Message& request);

}  // namespace tholos::node
