// A file system whose files grow only by what a disk budget grants.
#pragma once

#include <memory>

#include "base/file_system.h"
#include "storage/disk/disk_use.h"

namespace tholos::storage {

class DiskBudget;

// A refusal is kResourceExhausted, as on a full disk. If `fs` itself has no space, the operation is repeated with space
// from the reserve file, unless it has synced. Both arguments outlive the result.
std::unique_ptr<base::FileSystem> BudgetedFileSystem(base::FileSystem& fs, DiskBudget& budget,
                                                     DiskUse use);

}  // namespace tholos::storage
