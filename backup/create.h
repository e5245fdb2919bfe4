// Takes a backup of the cluster, and a snapshot on all its nodes.
#pragma once

#include <string>
#include <vector>

#include "backup/peers.h"

namespace tholos::backup {

struct BackupRequest {
  std::string location;
  std::vector<std::string> names;  // of keyspaces and tables; none: all
  bool partial = false;            // It goes on although too many replicas are missing.
  bool full = false;               // It sends all files, also those that the location has.
  bool scheduled = false;
  int64_t wanted_micros = 0;  // The Schedule::wanted_micros that it satisfies.
};

// A job with the same id continues with the files that have been sent, and only reports a backup that is
// complete already.
Task<absl::Status> CreateBackup(Context& context, Peers& peers, Job& job, BackupRequest request);

// `expires_micros` 0: never. After an error no node that is up keeps the snapshot.
Task<absl::Status> SnapshotCluster(Context& context, Peers& peers, Job& job,
                                   std::vector<std::string> names, std::string snapshot,
                                   int64_t expires_micros);

}  // namespace tholos::backup
