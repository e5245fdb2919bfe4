// Stamps: the proof that each directory of a node is the one that the node last used.
//
// A disk that is not mounted leaves an empty directory. A node that started on an empty commitlog/ would flush newer writes, and
// the records on the real disk would then count as flushed. So each of storage::kNodeDirectories has a stamp, with the host id and
// a random id, and the file `stamps` beside node.meta lists them. A stamp is durable before it is listed.
//
// The operator accepts a directory without its stamp by creating the file `accept` in it. That works once, so no setting can be left
// on. The directory gets a new stamp, and the old disk is refused if it comes back.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/file_system.h"
#include "base/log.h"
#include "base/random.h"
#include "ring/cluster_state.h"

namespace tholos::cluster {

// A copy of a data directory still leads to the original's disks if it has links to them. So a node locks its stamps while it runs.
class StampLocks {
 public:
  // Locks the stamps that exist now, in place of the earlier ones. kFailedPrecondition: another node uses a directory.
  base::Task<absl::Status> Renew(base::FileSystem& fs, std::string root);

 private:
  std::vector<std::unique_ptr<base::FileSystem::Lock>> locks_;
};

// Runs with `root` locked, before anything in it is opened. kDataLoss names the directory and how to go on, and nothing was changed.
base::Task<absl::Status> CheckStamps(base::FileSystem& fs, base::Random& random, base::Log& log,
                                     std::string root);

// An error in one directory does not keep the others from being stamped.
base::Task<absl::Status> WriteMissingStamps(base::FileSystem& fs, base::Random& random,
                                            std::string root, ring::NodeId self);

}  // namespace tholos::cluster
