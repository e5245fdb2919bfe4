// Turns a copy of a node's data directory into a node of a new cluster.
//
// Each copy rewrites its metadata log by the same rules, entry by entry. Copies that were taken at different moments therefore
// still have one log, and need not agree on anything first:
//
//   the cluster's name        is the new one, so the original's nodes refuse every connection
//   the log's id              is a hash of the old id and the new name, so the original's clients are refused
//   the backup schedule       is gone, so nothing is written to or pruned from the original's location
//   addresses for clients     are unknown until each node reports its own, so no driver is led to the original
//
// The new log is written beside the old one. The new name in node.meta commits the change, and any later start completes it.
#pragma once

#include <string>

#include "base/file_system.h"
#include "base/log.h"

namespace tholos::cluster {

struct CopySettings {
  std::string directory;
  std::string copy_of;  // Empty: only an interrupted conversion is completed.
  std::string cluster_name;
};

// Does nothing unless the directory belongs to the cluster `copy_of`, so the setting may stay. Runs with the directory locked,
// before anything in it is opened.
base::Task<absl::Status> ConvertCopy(base::FileSystem& fs, base::Log& log, CopySettings settings);

}  // namespace tholos::cluster
