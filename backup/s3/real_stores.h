// The stores of real programs: directories and S3.
#pragma once

#include <memory>

#include "backup/store.h"
#include "base/random.h"

namespace tholos::backup {

std::unique_ptr<Stores> MakeRealStores(base::Random& random);

}  // namespace tholos::backup
