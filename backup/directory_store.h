// A store in a directory. For a cluster it must be the same directory on all nodes, such as an NFS mount.
#pragma once

#include <memory>
#include <string>

#include "backup/store.h"
#include "base/file_system.h"
#include "base/random.h"

namespace tholos::backup {

// `random` makes the names of unfinished files unique among all writers.
std::unique_ptr<Store> MakeDirectoryStore(base::FileSystem& fs, std::string root,
                                          base::RandomStream random);
std::unique_ptr<Store> MakeDirectoryStore(std::unique_ptr<base::FileSystem> fs, std::string root,
                                          base::RandomStream random);

}  // namespace tholos::backup
