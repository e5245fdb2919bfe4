// The stores of real programs: directories and S3.
#pragma once

#include <memory>

#include "backup/store.h"
#include "base/file_system.h"
#include "base/random.h"

namespace tholos::backup {

std::unique_ptr<Stores> MakeRealStores(base::FileSystem& fs, base::Random& random);

}  // namespace tholos::backup
