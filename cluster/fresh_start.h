// When a node empties its data directory before it starts, and begins as a new node. That happens only
// where the directory has nothing that anybody needs:
//
//   unused           The node is alone in its cluster, which has no keyspace, no role and no table's
//                    files. Its cluster name, datacenter or rack was changed, or it was given another
//                    address and other seeds. A package starts such a node before it is configured.
//   decommissioned   The files `decommissioned` and `leaving` are both there. The node writes the first
//                    when others have all its data and hints, so never when it was removed as dead.
//                    A pod's pre-stop hook writes the second, to have the volume used again.
//
// The file `discarding` is durable before anything is deleted, and a start that finds it deletes the
// rest. Only what a node makes is deleted, because the directory can be the operator's own.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "cluster/local_node.h"
#include "cluster/metadata.h"
#include "cluster/raft/replicated_log.h"
#include "data/schema/schema.h"

namespace tholos::cluster {

// The node's settings at this start.
struct StartSettings {
  std::string directory;
  Place place;
  base::Endpoint internode;
  std::vector<base::Endpoint> seeds;
  data::Schema system_schema;
};

// `self` is leaving of its own accord, and its ranges have been streamed to their new replicas.
bool HasStreamedOut(const Metadata& now, const ring::NodeId& self);
// A failure is logged. Without the marker, the next start keeps the old data and refuses to serve.
base::Task<void> MarkDecommissioned(base::FileSystem& fs, base::Log& log, std::string directory);

// Runs with the directory locked, before anything in it is opened. If its files cannot be read,
// nothing is deleted, and the start reports that later. Errors are those of deleting.
base::Task<absl::Status> DiscardIfUnneeded(StartSettings settings, raft::LogDeps deps);
// An earlier start has begun to empty the directory.
base::Task<absl::StatusOr<bool>> IsBeingDiscarded(base::FileSystem& fs,
                                                  const std::string& directory);

// A node whose metadata log has forked (fork_check.h) writes the file `forked`, and starts no more. If it is
// told to replace its own host id, it moves its files to ForkedDirectory, and deletes nothing.
base::Task<absl::Status> MarkForked(base::FileSystem& fs, std::string directory,
                                    std::string message);
// With this in the message, a plain start is allowed, and compares the logs again.
inline constexpr char kForkUndecided[] =
    "No majority has the other history, so first start all nodes, and this one again. If it stops "
    "again: ";
std::string ForkedDirectory(const std::string& directory, const ring::NodeId& self);
// Runs before DiscardIfUnneeded. kFailedPrecondition has the message of MarkForked.
base::Task<absl::Status> SetAsideIfForked(base::FileSystem& fs, std::string directory,
                                          std::string replace);

}  // namespace tholos::cluster
